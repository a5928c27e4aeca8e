/** Tests the order and the limits of a dispatcher's work while other work runs in the middle of its rounds. */
import { WorkSlices } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { Conversions } from '../conversions.ts';
import { decodeRecord } from '../message/from-record.ts';
import type { Message } from '../message/message.ts';
import { atOnce } from '../values/pace.ts';
import type { Delivery, Receiver } from './delivery.ts';
import { Dispatcher } from './dispatcher.ts';
import type { Feed, Taken } from './feed.ts';
import { ReadRights } from './read-rights.ts';

const takenOf = (text: string, headers: Readonly<Record<string, string>> = {}): Taken => {
  const encoded = Object.entries(headers).map(([key, value]) => ({
    key,
    value: utf8Encode(value),
  }));
  return {
    record: { key: null, value: utf8Encode(text), headers: encoded },
    deliveryCount: 1,
  } as unknown as Taken;
};
const textOf = ({ body }: Message): string => utf8Decode(body.bytes!);

/** Each use of a selector takes 10 ms. */
function setUp(texts: readonly string[], headersOf?: (text: string) => Record<string, string>) {
  const clock = new ManualClock();
  let workedMs = 0;
  const work = new WorkSlices({
    wallTimeMs: () => 0,
    monotonicMs: () => workedMs,
    setTimeout: (callback) => clock.setTimeout(callback, 1),
    clearTimeout: (timer) => clock.clearTimeout(timer),
  });
  const records = texts.map((text) => takenOf(text, headersOf?.(text)));
  const feed = {
    isShared: true,
    take: () => records.shift(),
    wait: () => new Promise(() => {}),
    want() {},
    close: async () => {},
  };
  let mayRead = true;
  const rights = { version: 0, mayRead: () => mayRead };
  const dispatcher = new Dispatcher({
    feed: feed as unknown as Feed,
    rights: new ReadRights(rights, 'topic', undefined),
    clock,
    work,
    conversions: new Conversions(work),
    lingerMs: 1e9,
    onClosing() {},
  });
  const attach = (prefix: string, credit: number) => {
    const receiver = {
      credit,
      got: [] as string[],
      reader: { checkLogin() {}, lease: { user: { name: 'alice' } } },
      selector: (message: Message) => ((workedMs += 10), textOf(message).startsWith(prefix)),
      deliver: ({ message }: Delivery) =>
        void ((receiver.credit -= 1), receiver.got.push(textOf(message))),
      ended: () => void receiver.got.push('ended'),
    };
    dispatcher.attach(receiver as unknown as Receiver);
    return receiver;
  };
  const runSlices = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      await undefined;
      clock.advance(1);
    }
  };
  const withdrawRight = (): void => void ((mayRead = false), (rights.version += 1));
  return { dispatcher, attach, runSlices, withdrawRight, workedMs: () => workedMs };
}

const numbered = (prefix: string): string[] =>
  Array.from({ length: 20 }, (_, at) => `${prefix}${at}`);

it('lets other work run between two selectors, and then goes on', async () => {
  const { attach, runSlices, workedMs } = setUp(['wanted']);
  for (const prefix of numbered('other')) attach(prefix, 1);
  const last = attach('wanted', 1);
  await runSlices(1);
  expect(workedMs()).toBeLessThanOrEqual(40);
  await runSlices(50);
  expect(last.got).toEqual(['wanted']);
});

it('keeps the order for a consumer that gets credit in the middle of a round', async () => {
  const { dispatcher, attach, runSlices } = setUp(numbered('a'));
  attach('other', 1);
  const late = attach('a', 0);
  await runSlices(5);
  late.credit = 100;
  dispatcher.wake();
  await runSlices(200);
  expect(late.got).toEqual(numbered('a'));
});

it('keeps the order if some messages are converted in several steps', async () => {
  const long = { long: 'a'.repeat(200_000) };
  const { attach, runSlices } = setUp(numbered('a'), (text) => (text.endsWith('3') ? long : {}));
  const { got } = attach('a', 100);
  await runSlices(200);
  expect(got).toEqual(numbered('a'));
});

it('delivers nothing more when the right ends in the middle of a round', async () => {
  const { attach, runSlices, withdrawRight } = setUp(numbered('a'));
  const { got } = attach('a', 100);
  await runSlices(2);
  const before = [...got];
  withdrawRight();
  await runSlices(50);
  expect(before).not.toEqual([]);
  expect(got).toEqual([...before, 'ended']);
});

it('opens a stored array of items without bytes, and counts its memory', () => {
  // Version 0.1.0 has stored such properties: an array of 249,000 numbers in ten bytes.
  const taken = takenOf('', { zeros: '8AAAAAUAA8yoQw==', 'amqp.types': '{"zeros":"amqp"}' });
  const { message, sizeBytes } = atOnce(decodeRecord(taken.record));
  expect(message.properties.get('zeros')).toHaveProperty('items.length', 249_000);
  expect(sizeBytes).toBeGreaterThan(249_000 * 8);
});
