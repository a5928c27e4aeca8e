/** Tests that the links of AMQP 1.0 convert a large message in many turns, and what may happen between these turns. */
import { WorkSlices, type Clock, type Connection } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { Input } from '../connection/input.ts';
import { Peer } from '../connection/peer.ts';
import { Socket } from '../connection/socket.ts';
import { Conversions } from '../conversions.ts';
import { INCOMPLETE_BYTES } from '../limits.ts';
import { decodeRecord, outlineOf } from '../message/from-record.ts';
import type { Message } from '../message/message.ts';
import { toRecord } from '../message/to-record.ts';
import type { Outcome, Source } from '../queues/delivery.ts';
import type { Services } from '../services.ts';
import { decodeContent, writeContent } from '../v091/content.ts';
import { ByteWriter } from '../values/bytes.ts';
import { BYTES_PER_STEP, atOnce, type Stepwise } from '../values/pace.ts';
import { described, itemsIn, list, mapOf, ubyte, uint, type Value } from '../values/value.ts';
import { encodeValue } from '../values/write-value.ts';
import { readFrame } from './frames.ts';
import { IncomingLink } from './incoming-link.ts';
import type { SessionContext } from './link.ts';
import { OutgoingLink } from './outgoing-link.ts';
import { readMessage } from './read-message.ts';
import { Section } from './sections.ts';
import { Transfers } from './transfers.ts';
import { writeMessage } from './write-message.ts';

const ITEMS = 15_000;
const many = <T>(create: (at: number) => T): T[] =>
  Array.from({ length: ITEMS }, (_, at) => create(at));
const treeOf = (depth: number): Value =>
  depth === 0
    ? null
    : { type: 'described', descriptor: treeOf(depth - 1), value: treeOf(depth - 1) };
const LARGE_VALUES: Readonly<Record<string, Value>> = {
  'a list': list(many(() => ubyte(1))),
  'a map': mapOf(many((at) => [String(at), true])),
  'a tree of descriptors': treeOf(14),
};
const asBody = (value: Value): Uint8Array => encodeValue(described(Section.VALUE, value));
const asProperty = (value: Value): Uint8Array =>
  encodeValue(
    described(
      Section.APPLICATION_PROPERTIES,
      mapOf([
        ['large', value],
        ['small', 'tea'],
      ]),
    ),
  );
const LARGE = asBody(list(many(() => list([true, true, true]))));
const SMALL = asBody(list(['tea']));

const messageOf = (bytes: Uint8Array): Message => atOnce(readMessage(bytes)).message;
const recordOf = (bytes: Uint8Array) =>
  toRecord(messageOf(bytes)) as Parameters<typeof decodeRecord>[0];
const stepsIn = (steps: Stepwise<unknown>): number => [...steps].length + 1;

describe('the steps of a conversion', () => {
  // A step must not have many more than 2,000 items, and a message passes through two forms in most directions.
  const STEPS_MIN = Math.floor(ITEMS / 2_200);

  it.each(Object.entries(LARGE_VALUES))('divide %s', (_, value) => {
    expect(stepsIn(readMessage(asBody(value)))).toBeGreaterThan(2 * STEPS_MIN);
    expect(stepsIn(writeMessage(messageOf(asBody(value))))).toBeGreaterThan(2 * STEPS_MIN);
    expect(stepsIn(readMessage(asProperty(value)))).toBeGreaterThan(2 * STEPS_MIN);
    expect(stepsIn(decodeRecord(recordOf(asProperty(value))))).toBeGreaterThan(STEPS_MIN);
  });

  it('divide the headers of AMQP 0-9-1', () => {
    const writer = new ByteWriter();
    writeContent(writer, 1, 4096, {
      ...messageOf(asProperty(LARGE_VALUES['a list']!)),
      body: { kind: 'data', bytes: null },
    });
    const header = writer.take().subarray(7, -1);
    expect(stepsIn(decodeContent(header, new Uint8Array()))).toBeGreaterThan(STEPS_MIN);
  });

  it('divide a long text between its characters', () => {
    const text = 'é' + '😀'.repeat(BYTES_PER_STEP);
    const message: Message = {
      ...messageOf(SMALL),
      body: { kind: 'text', bytes: utf8Encode(text) },
    };
    expect(stepsIn(writeMessage(message))).toBeGreaterThan(3);
    expect(messageOf(atOnce(writeMessage(message))).body.kind).toBe('text');
    message.body.bytes![3 * BYTES_PER_STEP] = 0xff;
    expect(messageOf(atOnce(writeMessage(message))).body.kind).toBe('data');
  });

  it('leave a long body of bytes in one piece', () => {
    const bytes = encodeValue(described(Section.DATA, new Uint8Array(4 * BYTES_PER_STEP)));
    expect([stepsIn(readMessage(bytes)), stepsIn(writeMessage(messageOf(bytes)))]).toEqual([1, 1]);
  });

  it('leave large properties out for a selector', () => {
    const { properties } = outlineOf(recordOf(asProperty(LARGE_VALUES['a list']!)));
    expect([itemsIn(properties.get('large')), properties.get('small')]).toEqual([[], 'tea']);
  });

  it('give a selector the text with which a Kafka program has replaced such a property', () => {
    const record = recordOf(asProperty(LARGE_VALUES['a list']!));
    const value = new TextEncoder().encode('urgent');
    const headers = record.headers.map((it) => (it.key === 'large' ? { ...it, value } : it));
    expect(outlineOf({ ...record, headers }).properties.get('large')).toBe('urgent');
  });
});

function setUp() {
  const timers: (() => void)[] = [];
  const clock: Clock = {
    wallTimeMs: () => 0,
    monotonicMs: () => 0,
    isFrozenDuringWork: true,
    setTimeout: (callback, delayMs) => (delayMs === 0 ? timers.push(callback) : 0),
    clearTimeout() {},
  };
  const pool = { use: 'messages', bytesMax: INCOMPLETE_BYTES, bytes: 0 };
  const conversions = new Conversions(new WorkSlices(clock));
  const services = { clock, conversions, servers: {}, pools: { incomplete: pool, state: pool } };
  const sent = new Input();
  const connection = { send: ([bytes]: Uint8Array[]) => (sent.push(bytes!), true), close() {} };
  const socket = new Socket(connection as unknown as Connection, clock);
  const peer = new Peer(services as unknown as Services, socket, undefined!, undefined!, 1);
  /** What the client gets, in order. */
  const events: string[] = [];
  const readSent = (): void => {
    for (let frame = readFrame(sent); frame !== undefined; frame = readFrame(sent))
      if (frame.body?.type === 'transfer' && frame.body.more !== true) events.push('transfer');
  };
  const transfers = new Transfers(peer, 0, 65_536, 1_000, () => {});
  const session = {
    peer,
    transfers,
    facts: { transactions: { of() {} } },
    sendFlow: () => events.push(transfers.nextOutgoingId > 0 ? 'flow after transfer' : 'flow'),
    settleIncoming: (id: number) => events.push(`outcome of ${id}`),
  } as unknown as SessionContext;
  /** Returns the number of turns of the event loop. */
  const runTurns = async (countMax = Infinity): Promise<number> => {
    for (let count = 0; ; count++) {
      await new Promise(setImmediate);
      readSent();
      if (timers.length === 0 || count === countMax) return count;
      timers.shift()!();
    }
  };
  const setWindow = (frames: number): void =>
    transfers.flow({
      type: 'flow',
      nextIncomingId: uint(transfers.nextOutgoingId),
      incomingWindow: uint(frames),
    });
  return { session, socket, pool, events, runTurns, setWindow };
}

describe('an incoming link', () => {
  function attach() {
    const { session, ...rest } = setUp();
    const accepted: Message[] = [];
    const link = new IncomingLink(
      session,
      0,
      { type: 'attach' },
      {
        accept: (message) => (accepted.push(message), { stored: Promise.resolve(true) }),
      },
    );
    const send = (bytes: Uint8Array) =>
      link.transfer({ type: 'transfer', deliveryId: uint(7) }, bytes);
    return { ...rest, accepted, send };
  }

  it('passes a small message on at once', () => {
    const { accepted, send } = attach();
    expect(send(SMALL)).toBeUndefined();
    expect(accepted).toHaveLength(1);
  });

  it('lets the event loop run during a large message, and makes later frames wait', async () => {
    const { accepted, send, events, runTurns } = attach();
    const handled = send(LARGE);
    expect(handled).toBeInstanceOf(Promise);
    expect([await runTurns(2), accepted.length]).toEqual([2, 0]);
    await runTurns();
    await handled;
    expect(accepted).toEqual([messageOf(LARGE)]);
    expect(events).toContain('outcome of 7');
  });

  it('answers a large message that is damaged at its end', async () => {
    const { accepted, send, events, runTurns } = attach();
    await Promise.all([send(LARGE.subarray(0, -1)), runTurns()]);
    expect(accepted).toEqual([]);
    expect(events).toContain('outcome of 7');
  });
});

describe('an outgoing link', () => {
  function attach() {
    const { session, ...rest } = setUp();
    const outcomes: Outcome[] = [];
    const source = {
      isQueue: true,
      wake() {},
      detach() {},
      settle: (_: unknown, outcome: Outcome) => outcomes.push(outcome),
    } as unknown as Source;
    const origin = {
      source,
      selector: undefined,
      selectorText: '',
      defaultOutcome: 'released',
    } as const;
    const linkOf = (handle: number): OutgoingLink => {
      const link = new OutgoingLink(
        session,
        handle,
        { type: 'attach', sndSettleMode: ubyte(1) },
        origin,
      );
      link.flow({ type: 'flow', linkCredit: uint(2) });
      return link;
    };
    const link = linkOf(0);
    rest.socket.onWritable = () => link.wake();
    const deliver = (bytes: Uint8Array, to = link): void =>
      to.deliver({
        ...atOnce(readMessage(bytes)),
        ticket: { partition: 0, offset: 0 },
        failures: 0,
        isRedelivered: false,
      });
    return { ...rest, link, other: linkOf(1), outcomes, deliver };
  }

  it('sends a small message at once', () => {
    const { link, outcomes, deliver } = attach();
    deliver(SMALL);
    expect([outcomes, link.credit]).toEqual([['accepted'], 1]);
  });

  it('lets the event loop run during a large message, and lets small ones of other links pass', async () => {
    const { link, other, events, deliver, runTurns } = attach();
    deliver(LARGE);
    expect([await runTurns(2), events, link.credit, other.credit]).toEqual([2, [], 0, 2]);
    deliver(SMALL, other);
    expect([await runTurns(0), events]).toEqual([0, ['transfer']]);
    await runTurns();
    expect([events, link.credit, other.credit]).toEqual([['transfer', 'transfer'], 1, 1]);
  });

  it('begins no further large message while the window of its session is closed', async () => {
    const { link, other, events, deliver, runTurns, setWindow, pool } = attach();
    deliver(LARGE);
    deliver(LARGE, other);
    setWindow(0);
    await runTurns();
    expect([events, pool.bytes]).toEqual([[], atOnce(writeMessage(messageOf(LARGE))).length]);
    setWindow(1_000);
    for (const woken of [other, link]) woken.wake();
    expect([await runTurns(0), events]).toEqual([0, ['transfer']]);
    await runTurns();
    expect([events, pool.bytes]).toEqual([['transfer', 'transfer'], 0]);
  });

  it('gives back the messages that wait for the window or for their turn if it is stopped', async () => {
    const { link, other, outcomes, deliver, runTurns, setWindow, pool } = attach();
    deliver(LARGE);
    deliver(LARGE, other);
    setWindow(0);
    await runTurns();
    await Promise.all([link.stop(false), other.stop(false)]);
    expect([await runTurns(), outcomes, pool.bytes]).toEqual([0, ['released', 'released'], 0]);
  });

  it.each([
    ['an echo', { linkCredit: uint(0), echo: true }],
    ['a drain', { linkCredit: uint(1), drain: true }],
  ])('answers %s only after the message', async (_, fields) => {
    const { link, events, deliver, runTurns } = attach();
    deliver(LARGE);
    link.flow({ type: 'flow', ...fields });
    await runTurns();
    expect(events).toContain('transfer');
    expect(events.filter((it) => it.startsWith('flow'))).toEqual(['flow after transfer']);
  });

  it('gives the message back if it is stopped in the middle', async () => {
    const { link, other, events, outcomes, deliver, runTurns } = attach();
    deliver(LARGE);
    await runTurns(2);
    await link.stop(false);
    expect(outcomes).toEqual(['released']);
    expect(await runTurns()).toBeLessThanOrEqual(2);
    expect([events, outcomes, other.credit]).toEqual([[], ['released'], 2]);
  });

  it('does not count the message as sent if the socket ends in the middle', async () => {
    const { link, socket, outcomes, deliver, runTurns } = attach();
    deliver(LARGE);
    socket.end();
    await runTurns();
    await link.stop(false);
    expect(outcomes).toEqual(['released']);
  });
});
