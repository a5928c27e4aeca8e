import { BrokerError } from '@odradek/client';
import { joined } from '@odradek/ports/joined';
import { buildBatch, crc32cJs, offset } from '@odradek/protocol';
import { ErrorCode, utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fakeServices, settle } from '../fake-services.testing.ts';
import { Changes } from '../waiting.ts';
import { ControlChannel } from './control-channel.ts';

const errorOf = (code: number): BrokerError =>
  Object.assign(Object.create(BrokerError.prototype), { code });
const bytesOf = (text: string | null): Uint8Array | null =>
  text === null ? null : utf8Encode(text);

/** Runs a channel on a topic in memory, in which each record is a batch. */
async function start() {
  const services = fakeServices();
  const { clock, random } = services;
  const changes = new Changes(clock);
  const log = {
    batches: [] as Uint8Array[],
    /** Fetches fail with it, also one that is waiting. */
    readError: undefined as Error | undefined,
    /** Whether an appended record can be read. */
    isStoring: true,
    bytesMax: Infinity,
    appended: [] as string[],
    put(key: string | null, value: string | null, timestampMs = 1): Promise<void> {
      const records = [{ key: bytesOf(key), value: bytesOf(value), timestampMs }];
      const baseOffset = offset(log.batches.length);
      log.batches.push(buildBatch({ records, baseOffset, crc32c: crc32cJs }));
      changes.notify();
      return settle();
    },
    failReads(error: Error | undefined): Promise<void> {
      log.readError = error;
      changes.notify();
      return settle();
    },
  };
  const client = {
    topic: 'control',
    cluster: { host: { clock, random, crc32c: crc32cJs } },
    isStillConnected: true,
    certainEnd: undefined as number | undefined,
    error: errorOf,
    close: () => changes.close(),
    offsetAt: vi.fn<(at: string) => Promise<number>>(async (at) =>
      at === 'end' ? log.batches.length : 0,
    ),
    async append([{ key, value }]: [{ key: Uint8Array; value: Uint8Array }]) {
      log.appended.push(utf8Decode(value));
      if (value.length > log.bytesMax) throw errorOf(ErrorCode.MESSAGE_TOO_LARGE);
      if (log.isStoring) void log.put(utf8Decode(key), utf8Decode(value));
    },
    async follow(from: number, bytesMax: number, waitMs: number) {
      await changes.until(() => Boolean(log.readError) || log.batches.length !== from, waitMs);
      if (log.readError) throw log.readError;
      if (from > log.batches.length) return undefined;
      const batches = log.batches.slice(from, from + Math.ceil(bytesMax / 100));
      return { records: batches.length === 0 ? null : joined(batches) };
    },
  };
  const channel = new ControlChannel('own', client as never, services.warnings as never);
  const heard: unknown[] = [];
  channel.add({});
  channel.add({ receive: (message) => heard.push(message), onGap: () => heard.push('gap') });
  const createTopic = vi.fn<() => Promise<void>>(async () => {});
  const running = channel.run(createTopic);
  onTestFinished(async () => {
    channel.close();
    await running;
    expect(clock.pendingTimers).toBe(0);
  });
  await settle();
  return { ...services, log, client, channel, heard, createTopic };
}

const message = (server: string, number: number): string => JSON.stringify({ server, number });

describe('a message', () => {
  it("causes a warning if it shows that another server's clock is ahead", async () => {
    const { log, clock, warned } = await start();
    await log.put('server', message('other', 1), clock.wallTimeMs() + 2000);
    await log.put('operator', 'question', clock.wallTimeMs() + 9000);
    expect(warned).toEqual([]);
    await log.put('server', message('other', 2), clock.wallTimeMs() + 2001);
    expect(warned).toMatchObject([{ server: 'other', aheadMs: 2001 }]);
  });

  it('is sent only when it is wanted, and the next one when it has been read back', async () => {
    const { channel, log, clock, wait } = await start();
    await wait(30);
    expect([log.appended, channel.lastSentMs]).toEqual([[], -Infinity]);
    expect(channel.confirmed).toEqual({ number: 0, sentMs: -Infinity });
    log.isStoring = false;
    expect([channel.send(), channel.send()]).toEqual([1, 1]);
    await wait(5);
    expect([channel.send(), channel.lastSentMs]).toEqual([2, 30]);
    await log.put('server', message('other', 1));
    await log.put('server', message('own', 0));
    expect([channel.confirmed.number, log.appended]).toEqual([0, [message('own', 1)]]);
    log.isStoring = true;
    await log.put('server', message('own', 1));
    expect(channel.confirmed).toEqual({ number: 2, sentMs: clock.monotonicMs() });
    expect(log.appended).toEqual([message('own', 1), message('own', 2)]);
  });

  it('is sent again unchanged if it does not come back', async () => {
    const { channel, log, wait } = await start();
    let count = 0;
    channel.add({ collect: () => ({ count: ++count }) });
    log.isStoring = false;
    channel.send();
    await wait(5000);
    expect(log.appended).toHaveLength(1);
    log.isStoring = true;
    await wait(1000);
    expect(log.appended).toEqual(Array(2).fill('{"count":1,"server":"own","number":1}'));
    expect(channel.confirmed).toEqual({ number: 1, sentMs: 0 });
  });

  it('is put together again with half the size while the cluster finds it too large', async () => {
    const { channel, log } = await start();
    const limits: number[] = [];
    const takenBack: number[] = [];
    channel.add<{ text: string }>({
      collect(charactersMax) {
        limits.push(charactersMax);
        return { text: 'x'.repeat(Math.min(charactersMax, 1000)) };
      },
      takeBack: ({ text }) => takenBack.push(text.length),
    });
    log.bytesMax = 400;
    channel.send();
    await settle();
    expect([limits, takenBack]).toEqual([
      [96 * 1024, 518, 259],
      [1000, 518],
    ]);
    expect(channel.confirmed.number).toBe(1);
  });

  it('is repeated with pauses if even the smallest is too large', async () => {
    const { channel, log, warned, wait } = await start();
    log.bytesMax = 0;
    channel.send();
    for (let round = 0; round < 5; round++) await wait(1300);
    expect(log.appended.length).toBeLessThan(15);
    expect(warned[0]).toMatchObject({ error: { code: ErrorCode.MESSAGE_TOO_LARGE } });
  });
});

describe('a record', () => {
  it('with another key goes to its listener, and one without a key or a value to nobody', async () => {
    const { channel, log, heard, warned, wait } = await start();
    channel.listen('note', (value) => heard.push(utf8Decode(value)));
    await log.put('unknown', 'x');
    await log.put(null, 'x');
    await log.put('server', null);
    await channel.append('note', utf8Encode('hello'));
    await settle();
    expect(heard).toEqual(['hello']);
    await wait(10_000);
    expect([heard, warned]).toEqual([['hello'], []]);
  });

  it.each(['{', '{"number":1}', '{"server":"a"}'])('such as %s counts as a gap', async (text) => {
    const { log, heard, warned } = await start();
    await log.put('server', text);
    await log.put('server', message('other', 1));
    expect(heard).toEqual(['gap', { server: 'other', number: 1 }]);
    expect(warned).toMatchObject([{ topic: 'control', error: expect.any(Error) }]);
  });
});

describe('the reader', () => {
  it('has received all only at the end that the broker is certain of', async () => {
    const { channel, client, log } = await start();
    expect(channel.hasReceivedAll).toBe(false);
    client.certainEnd = 1;
    expect(channel.hasReceivedAll).toBe(false);
    await log.put('server', message('other', 1));
    expect(channel.hasReceivedAll).toBe(true);
  });

  it('reports a gap if the log has become shorter, and is nowhere until it knows the end', async () => {
    const { channel, client, log, heard } = await start();
    for (const text of ['a', 'b']) await log.put('note', text);
    let answer!: (end: number) => void;
    client.offsetAt.mockReturnValueOnce(new Promise((resolve) => (answer = resolve)));
    client.certainEnd = 2;
    log.batches = [];
    await log.put('note', 'c');
    expect(channel.hasReceivedAll).toBe(false);
    answer(1);
    await log.put('server', message('other', 1));
    expect(heard).toEqual(['gap', { server: 'other', number: 1 }]);
  });

  it.each([
    { log: 'the same', expected: [{ server: 'other', number: 1 }] },
    { log: 'another', expected: ['gap'] },
    { log: 'an unknown', expected: ['gap'] },
  ])('finds $log log after a failed fetch', async ({ log: kind, expected }) => {
    const { log, heard, wait } = await start();
    if (kind !== 'an unknown') await log.put('note', 'a');
    await log.failReads(new Error('the connection is lost'));
    if (kind === 'another') {
      log.batches = [];
      await log.put('note', 'b', 2);
    }
    await log.put('server', message('other', 1));
    await log.failReads(undefined);
    await wait(1000);
    expect(heard).toEqual(expected);
  });

  it('counts only failures in a row, and not the one with which it closes', async () => {
    const { channel, log, warned, wait } = await start();
    await log.put('note', 'a');
    for (const isLast of [false, true]) {
      await log.failReads(new Error('the connection is lost'));
      for (let round = 0; round < 3; round++) await wait(1300);
      if (isLast) channel.close();
      await log.failReads(undefined);
      await wait(1300);
      await log.put('note', 'b');
    }
    expect(warned).toEqual([]);
  });

  it('also doubts the log after a new connection', async () => {
    const { client, log, heard, wait } = await start();
    await log.put('note', 'a');
    client.isStillConnected = false;
    log.batches = [];
    void log.put('note', 'b', 2);
    await wait(10_000);
    expect(heard).toEqual(['gap']);
  });

  it.each([
    { error: errorOf(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), creations: 1 },
    { error: errorOf(ErrorCode.REQUEST_TIMED_OUT), creations: 0 },
    { error: new Error('the connection is lost'), creations: 0 },
  ])('warns from the fifth failure on, and creates a missing topic: %#', async (given) => {
    const { log, warned, createTopic, wait } = await start();
    const refusal = new Error('not allowed');
    createTopic.mockRejectedValue(refusal);
    await log.put('note', 'a');
    await log.failReads(given.error);
    for (let round = 0; round < 3; round++) await wait(1300);
    expect(warned).toEqual([]);
    await wait(1300);
    expect(createTopic).toHaveBeenCalledTimes(given.creations);
    const errors = [given.error, refusal].slice(0, 1 + given.creations);
    expect(warned).toMatchObject(errors.map((error) => ({ topic: 'control', error })));
  });
});
