/**
 * An outbox stores records on a local broker until a remote server has accepted them. This file tests that the outbox
 * writes each record to that server exactly once, even if responses are lost or the server forgets the producer id.
 */
import { crc32cJs, markOf } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { BrokerError, ConnectionLost } from '../errors/errors.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { Delivery } from './delivery.ts';
import type { OutboxEntry } from './entry.ts';
import type { Plan } from './ledger.ts';
import { ServerClock } from './server-clock.ts';
import type { SearchResult } from './server-log.ts';
import { UploadPace } from './upload-pace.ts';
import type { Outcome } from './upstream.ts';

const IDENTITY = { producerId: 7, producerEpoch: 0 };
/** One that the sender has chosen at random. */
const SEQUENCE = 700_000_004;
const LOST = new ConnectionLost('cut');
const UNKNOWN = new BrokerError(59, {});
const NO_TOPIC = new BrokerError(3, {});

/** A server that answers each attempt as the test specifies. */
class ScriptedUpstream {
  readonly pace = new UploadPace();
  readonly outcomes: Outcome[];
  readonly found: SearchResult;
  asked = 0;

  constructor(outcomes: Outcome[], found: SearchResult = 'absent') {
    this.outcomes = outcomes;
    this.found = found;
  }

  produce(batches: readonly unknown[]): Promise<readonly Outcome[]> {
    return Promise.resolve(batches.map(() => this.outcomes.shift()!));
  }

  find(): Promise<SearchResult> {
    this.asked += 1;
    return Promise.resolve(this.found);
  }
}

const plan: Plan = {
  end: 12,
  refused: [],
  batches: [
    { topic: 't', partition: 0, baseSequence: SEQUENCE, locals: [10, 11], upstreamEnd: 100 },
  ],
};
const entries: readonly OutboxEntry[] = [10, 11].map((localOffset) => ({
  localOffset,
  topic: 't',
  partition: undefined,
  sizeBytes: 10,
  record: { timestampMs: 0, key: null, value: new Uint8Array(1) },
}));

function deliver(upstream: ScriptedUpstream, isUncertain = false) {
  const clock = new ManualClock();
  const awakeMs = clock.monotonicMs.bind(clock);
  let sleptMs = 0;
  clock.monotonicMs = () => awakeMs() - sleptMs;
  const delivery = new Delivery({
    host: { crc32c: crc32cJs, clock },
    upstream,
    log: upstream,
    serverClock: new ServerClock(clock, () => Promise.resolve(undefined)),
    plan,
    identity: IDENTITY,
    entries,
    isUncertain,
  });
  const pass = (ms: number): void => clock.sleep(ms);
  /** On some systems the monotonic clock stands still meanwhile. */
  const sleep = (ms: number): void => {
    pass(ms);
    sleptMs += ms;
  };
  return { delivery, pass, sleep };
}

const mark = markOf({ ...IDENTITY, baseSequence: SEQUENCE });
const sentAt = (baseOffset: number) => [
  { topic: 't', partition: 0, baseOffset, locals: [10, 11], mark },
];

describe('a delivery', () => {
  it('repeats the same batch while the server knows its numbers, without a search', async () => {
    const upstream = new ScriptedUpstream([
      { is: 'failed', error: LOST, isUncertain: true },
      { is: 'sent', baseOffset: 100 },
    ]);
    const { delivery } = deliver(upstream);
    await expect(delivery.attempt()).rejects.toBe(LOST);
    await delivery.attempt();
    expect(delivery.results.sent).toEqual(sentAt(100));
    expect(upstream.asked).toBe(0);
  });

  it('searches the log first when an earlier run may have sent the batch', async () => {
    const upstream = new ScriptedUpstream([], { baseOffset: 103, recordCount: 2 });
    const { delivery } = deliver(upstream, true);
    await delivery.attempt();
    expect(delivery.results.sent).toEqual(sentAt(103));
  });

  it('searches the log when the response was lost so long ago that the numbers may be forgotten', async () => {
    const upstream = new ScriptedUpstream([{ is: 'failed', error: LOST, isUncertain: true }], {
      baseOffset: 100,
      recordCount: 2,
    });
    const { delivery, pass } = deliver(upstream);
    await expect(delivery.attempt()).rejects.toBe(LOST);
    pass(3_600_000);
    await delivery.attempt();
    expect(delivery.results.sent).toEqual(sentAt(100));
  });

  it('searches the log after the device has slept, although its monotonic clock stood still', async () => {
    const upstream = new ScriptedUpstream([{ is: 'failed', error: LOST, isUncertain: true }], {
      baseOffset: 100,
      recordCount: 2,
    });
    const { delivery, sleep } = deliver(upstream);
    await expect(delivery.attempt()).rejects.toBe(LOST);
    sleep(2 * 86_400_000);
    await delivery.attempt();
    expect(delivery.results.sent).toEqual(sentAt(100));
  });

  it.each(['absent', 'unreadable'] as const)(
    'does not believe an acknowledgement of an offset from before the plan (%s)',
    async (found) => {
      const { delivery } = deliver(new ScriptedUpstream([{ is: 'sent', baseOffset: 98 }], found));
      await delivery.attempt();
      expect(delivery.results).toMatchObject({
        sent: [],
        unsettled: [10, 11],
        isIdentityLost: true,
      });
    },
  );

  it('gives up its producer id when the server knows neither the producer nor the batch', async () => {
    const upstream = new ScriptedUpstream([{ is: 'unknownProducer', error: UNKNOWN }]);
    const { delivery } = deliver(upstream);
    await delivery.attempt();
    expect(delivery.results).toMatchObject({ sent: [], unsettled: [10, 11], isIdentityLost: true });
    expect(delivery.notices.map(({ kind }) => kind)).toEqual(['producerExpired']);
  });

  it('counts as sent only the records that the log has', async () => {
    const upstream = new ScriptedUpstream([{ is: 'unknownProducer', error: UNKNOWN }], {
      baseOffset: 100,
      recordCount: 1,
    });
    const { delivery } = deliver(upstream);
    await delivery.attempt();
    expect(delivery.results).toMatchObject({
      sent: [{ baseOffset: 100, locals: [10] }],
      unsettled: [11],
      isIdentityLost: false,
    });
  });

  it('adds a notice when the result can no longer be found out', async () => {
    const upstream = new ScriptedUpstream([{ is: 'unknownProducer', error: UNKNOWN }], 'gone');
    const { delivery } = deliver(upstream, true);
    await delivery.attempt();
    expect(delivery.results.unsettled).toEqual([10, 11]);
    expect(delivery.notices[0]!.message).toContain('may be there twice');
    expect(delivery.notices[0]!.resent).toEqual([
      { topic: 't', partition: 0, first: 10, last: 11 },
    ]);
  });

  it('leaves the entries of a deleted topic to the next plan', async () => {
    const upstream = new ScriptedUpstream([{ is: 'noTopic', error: NO_TOPIC }]);
    const { delivery } = deliver(upstream);
    await delivery.attempt();
    expect(delivery.results).toMatchObject({ sent: [], refused: [], unsettled: [10, 11] });
  });

  it('does not refuse a record that may have been sent', async () => {
    const upstream = new ScriptedUpstream(
      [
        { is: 'failed', error: LOST, isUncertain: true },
        { is: 'tooLarge', error: new BrokerError(10, {}) },
      ],
      { baseOffset: 100, recordCount: 2 },
    );
    const { delivery } = deliver(upstream);
    await expect(delivery.attempt()).rejects.toBe(LOST);
    await delivery.attempt();
    expect(delivery.results.sent).toEqual(sentAt(100));
    expect(delivery.results.unsettled).toEqual([]);
  });
});
