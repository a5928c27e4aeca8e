/**
 * Tests an outbox whose server is restored from a backup. Every record that the outbox reports as sent must be on the
 * server exactly once, or be named in a notice.
 */
import { ConnectionLost, Producer, readTopic } from '@odradek/client';
import { ErrorCode, batchesIn, buildBatch, crc32cJs, utf8Decode } from '@odradek/protocol';
import type { Body, MetadataResponse, produceRequest } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { produceApi } from '../../packages/client/src/cluster/api.ts';
import { text } from './outbox-setup.ts';
import { VirtualSetup } from './virtual-setup.ts';
import type { Imitation } from './virtual-setup.ts';
import { writeOnly, writeOnlyWithVerdicts } from './write-only.ts';

type Produce = Body<typeof produceRequest>;

const DAY_MS = 86_400_000;
const range = (first: number, last: number, topic = 't') => ({ topic, partition: 0, first, last });
const kinds = ({ outbox }: VirtualSetup): string[] =>
  outbox.getSnapshot().notices.map(({ kind }) => kind);
const batchOf = ({ topicData }: Produce) =>
  [...batchesIn(topicData[0]!.partitionData[0]!.records!)][0]!;
const CLEANING = { 'log.cleaner.backoff.ms': '500', 'log.retention.check.interval.ms': '500' };
const COMPACT = {
  'cleanup.policy': 'compact',
  'segment.ms': '100',
  'min.cleanable.dirty.ratio': '0',
};

/** The outbox sends 'a' before the backup, and 'b' and 'c' after it. Then the page is closed and the server restored. */
async function loseTwo(setup: VirtualSetup): Promise<void> {
  setup.startSender();
  await setup.publish('t', 'a');
  const backup = await setup.backUp();
  await setup.publish('t', 'b', 'c');
  await setup.stopSender();
  await setup.restore(backup);
}

/** Repeats the last record of the journal without the fields that earlier releases lack. */
async function makeJournalEarlier(setup: VirtualSetup): Promise<void> {
  const topic = setup.outbox.topics.journal;
  const options = { topic, from: { at: 'earliest' }, until: { at: 'latest' } } as const;
  let last = '';
  for await (const records of readTopic(setup.local(), options))
    last = utf8Decode(records.at(-1)!.value!);
  const added = new Set(['mark', 'older', 'firstSequence', 'sentAtMs']);
  const earlier = JSON.stringify(JSON.parse(last), (key, value: unknown) =>
    added.has(key) ? undefined : key === 'expectedOffset' ? (value as number) + 1 : value,
  );
  await new Producer(setup.local()).send(topic, { value: text(earlier) });
}

/** Another producer that has the same id writes one record. */
async function writeAs(
  setup: VirtualSetup,
  producerId: number,
  baseSequence: number,
): Promise<void> {
  const server = setup.server();
  await server.topic('t');
  const records = buildBatch({
    records: [{ timestampMs: setup.clock.wallTimeMs(), value: text('other') }],
    producerId,
    producerEpoch: 0,
    baseSequence,
    crc32c: crc32cJs,
  });
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
  await server.ask(1, produceApi, { acks: -1, timeoutMs: 1000, topicData });
}

/** A server that wants each producer to begin at sequence 0, as Apache Kafka did before version 2.5. */
function beginningAtZero(next: Imitation = (_api, _body, pass) => pass()): Imitation {
  const known = new Set<number>();
  return (api, body: Produce, pass) => {
    if (api !== 'Produce') return pass();
    const { producerId, baseSequence } = batchOf(body);
    if (baseSequence === 0) known.add(producerId);
    if (known.has(producerId)) return next(api, body as never, pass);
    const refusal = { index: 0, errorCode: ErrorCode.UNKNOWN_PRODUCER_ID, recordErrors: [] };
    return Promise.resolve({ responses: [{ name: 't', partitionResponses: [refusal] }] });
  };
}

describe('a restored broker', () => {
  it('hands out no producer id twice', () =>
    VirtualSetup.run(async (setup) => {
      await setup.write('t', 'before');
      const backup = await setup.backUp();
      const running = new Producer(setup.server());
      await running.send('t', { value: text('lost') });
      await setup.restore(backup);
      await setup.write('t', 'new 1', 'new 2');
      await running.send('t', { value: text('from the running producer') });
      expect(await setup.values('t')).toEqual([
        'before',
        'new 1',
        'new 2',
        'from the running producer',
      ]);
    }));

  it('stores the records of a running producer whose sequence numbers it has never seen', () =>
    VirtualSetup.run(async (setup) => {
      const running = new Producer(setup.server(), { mayCreateTopics: true });
      await running.send('t', { value: text('before') });
      const backup = await setup.backUp();
      await running.send('t', { value: text('lost') });
      await setup.restore(backup);
      await running.send('t', { value: text('after') });
      expect(await setup.values('t')).toEqual(['before', 'after']);
    }));
});

describe('after a restore, an outbox', () => {
  it.each([0, 1, 2, 5])(
    'sends lost records before a new one, when others have written %i',
    (count) =>
      VirtualSetup.run(async (setup) => {
        await loseTwo(setup);
        const others = Array.from({ length: count }, (_, n) => `other ${n}`);
        await setup.write('t', ...others);
        await setup.outbox.append('t', { value: text('d') });
        setup.startSender();
        await setup.rest();
        expect(await setup.values('t')).toEqual(['a', ...others, 'b', 'c', 'd']);
        expect(setup.outbox.getSnapshot()).toMatchObject({
          sent: 4,
          notices: [{ kind: 'serverWentBack', resent: [range(1, 2)], lost: [] }],
        });
        expect(setup.outbox.fateOf({ localOffset: 1 })).toMatchObject({ offset: count + 1 });
      }),
  );

  it('notices the loss at the next visit, although nothing is pending', () =>
    VirtualSetup.run(async (setup) => {
      await loseTwo(setup);
      await setup.write('t', 'x', 'y', 'z');
      setup.startSender();
      await setup.rest();
      expect(await setup.values('t')).toEqual(['a', 'x', 'y', 'z', 'b', 'c']);
    }));

  it('notices the loss in all partitions when an open page is connected again', () =>
    VirtualSetup.run(async (setup) => {
      const topics = Array.from({ length: 20 }, (_, n) => `t${n}`);
      setup.startSender();
      for (const topic of topics) await setup.publish(topic, 'a');
      const backup = await setup.backUp();
      for (const topic of topics) await setup.publish(topic, 'b');
      setup.isOnline = false;
      await setup.restore(backup);
      for (const topic of topics) await setup.write(topic, 'x');
      setup.isOnline = true;
      await setup.rest();
      for (const topic of topics) expect(await setup.values(topic)).toEqual(['a', 'x', 'b']);
    }));

  it('keeps the order if the restore falls between a plan and its delivery', () =>
    VirtualSetup.run(async (setup) => {
      await setup.write('t', 'first');
      const backup = await setup.backUp();
      setup.startSender();
      await setup.publish('t', 'a', 'b');
      // After the clock was set, the sender asks for the server's time just before it sends.
      setup.deviceAheadMs = 60_000;
      setup.imitation = async (api, _, pass) => {
        if (api !== 'ApiVersions') return pass();
        setup.imitation = undefined;
        await setup.restore(backup);
        await setup.write('t', 'x', 'y', 'z');
        return pass();
      };
      await setup.publish('t', 'c');
      await setup.rest();
      expect(await setup.values('t')).toEqual(['first', 'x', 'y', 'z', 'a', 'b', 'c']);
    }));

  it('names the lost records that it no longer has', () =>
    VirtualSetup.run(async (setup) => {
      setup.startSender();
      await setup.publish('t', 'a');
      const backup = await setup.backUp();
      await setup.publish('t', 'b', 'c');
      for (let round = 0; round < 50; round++) {
        const record = { value: text('filler') };
        await Promise.all(Array.from({ length: 50 }, () => setup.outbox.append('busy', record)));
        await setup.outbox.flush();
      }
      await setup.publish('t', 'd');
      await setup.stopSender();
      await setup.restore(backup);
      await setup.write('t', 'w', 'x', 'y', 'z');
      setup.startSender();
      await setup.rest();
      expect(await setup.values('t')).toEqual(['a', 'w', 'x', 'y', 'z', 'd']);
      const { notices } = setup.outbox.getSnapshot();
      expect(notices).toMatchObject([
        { kind: 'topicMissing', lost: [range(3, 2502, 'busy')] },
        { kind: 'serverWentBack', resent: [range(2503, 2503)], lost: [{ topic: 't', last: 2 }] },
      ]);
      expect(notices[1]!.lost![0]!.first).toBeLessThanOrEqual(1);
    }));

  it('names the records that it may not read, if the server misses their sequence numbers', () =>
    VirtualSetup.run(async (setup) => {
      await loseTwo(setup);
      await setup.write('t', 'x', 'y', 'z');
      setup.imitation = writeOnly;
      setup.startSender();
      await setup.publish('t', 'd');
      expect(await setup.values('t')).toEqual(['a', 'x', 'y', 'z', 'd']);
      expect(setup.outbox.getSnapshot().notices).toMatchObject([
        { kind: 'restoreUnchecked' },
        { kind: 'serverWentBack', resent: [], lost: [range(0, 2)] },
      ]);
    }));

  it('sends the records that it may not read again, if the server has never seen its producer id', () =>
    VirtualSetup.run(async (setup) => {
      await setup.write('t', 'old');
      const backup = await setup.backUp();
      setup.imitation = writeOnly;
      setup.startSender();
      await setup.publish('t', 'a');
      await setup.stopSender();
      await setup.restore(backup);
      await setup.pass(2_000);
      await setup.write('t', 'x', 'y');
      setup.startSender();
      await setup.rest();
      expect(await setup.values('t')).toEqual(['old', 'x', 'y', 'a']);
      expect(setup.outbox.getSnapshot().notices).toMatchObject([
        { kind: 'restoreUnchecked' },
        { kind: 'serverWentBack', resent: [range(0, 0)], lost: [] },
      ]);
    }));

  it('notices a later epoch without reading, although a replay has refilled the log', () =>
    VirtualSetup.run(async (setup) => {
      const timestampMs = setup.clock.wallTimeMs();
      await setup.write('t', 'old');
      const backup = await setup.backUp();
      setup.imitation = writeOnly;
      setup.startSender();
      await setup.publish('t', 'a');
      await setup.stopSender();
      await setup.pass(5_000);
      await setup.restore(backup);
      await setup.beginEpoch('t', 5);
      const producer = new Producer(setup.server());
      for (const value of 'xy') await producer.send('t', { value: text(value), timestampMs });
      await producer.close();
      setup.startSender();
      await setup.rest();
      expect(await setup.values('t')).toEqual(['old', 'x', 'y', 'a']);
      // A restore that has lost nothing is no reason to send a record again.
      await setup.stopSender();
      await setup.pass(5_000);
      await setup.restore(await setup.backUp());
      await setup.beginEpoch('t', 10);
      setup.startSender();
      await setup.rest();
      expect(kinds(setup)).toEqual(['restoreUnchecked', 'serverWentBack']);
    }));

  it.each([
    ['a replay has refilled the log', false],
    ['the connection has ended right after the batch', true],
  ])('resends exactly the lost records that it may not read, although %s', (_, isCut) =>
    VirtualSetup.run(async (setup) => {
      const earlierMs = setup.clock.wallTimeMs();
      setup.imitation = writeOnlyWithVerdicts;
      setup.startSender();
      await setup.publish('t', 'a');
      await setup.stopSender();
      const backup = await setup.backUp();
      let isSent = false;
      setup.imitation = async (api, body, pass) => {
        if (isSent && isCut) throw new ConnectionLost('cut');
        isSent ||= api === 'Produce';
        return writeOnlyWithVerdicts(api, body, pass);
      };
      setup.startSender();
      await setup.publish('t', 'b');
      await setup.stopSender();
      await setup.restore(backup);
      await setup.pass(2_000);
      const producer = new Producer(setup.server());
      const timestampMs = isCut ? setup.clock.wallTimeMs() : earlierMs;
      for (const value of 'xy') await producer.send('t', { value: text(value), timestampMs });
      await producer.close();
      setup.imitation = writeOnlyWithVerdicts;
      setup.startSender();
      await setup.rest();
      expect(await setup.values('t')).toEqual(['a', 'x', 'y', 'b']);
      // A restore that has lost nothing is no reason for a notice.
      await setup.restore(await setup.backUp());
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toMatchObject([
        { kind: 'serverWentBack', resent: [range(1, 1)], lost: [] },
      ]);
    }),
  );

  it('misses no record that it may not read, if the clock of another producer is ahead', () =>
    VirtualSetup.run(async (setup) => {
      const producer = new Producer(setup.server(), { mayCreateTopics: true });
      const timestampMs = setup.clock.wallTimeMs() + 600_000;
      await producer.send('t', { value: text('ahead'), timestampMs });
      setup.imitation = writeOnly;
      setup.startSender();
      await setup.publish('t', 'a');
      await setup.stopSender();
      await producer.send('t', { value: text('further'), timestampMs: timestampMs + 1 });
      await producer.close();
      setup.startSender();
      await setup.rest();
      expect([await setup.values('t'), kinds(setup)]).toEqual([
        ['ahead', 'a', 'further'],
        ['restoreUnchecked'],
      ]);
    }));

  it('names the records of a topic that was created after the backup, and again since', () =>
    VirtualSetup.run(async (setup) => {
      const backup = await setup.backUp();
      setup.startSender();
      await setup.publish('t', 'a', 'b');
      await setup.stopSender();
      await setup.restore(backup);
      await setup.write('t', 'x');
      setup.startSender();
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toMatchObject([
        { kind: 'topicRecreated', lost: [range(0, 1)] },
      ]);
    }));

  it('creates the topic of an unfinished plan again', () =>
    VirtualSetup.run(async (setup) => {
      const backup = await setup.backUp();
      setup.imitation = async (api, _, pass) => {
        if (api !== 'Produce') return pass();
        setup.imitation = undefined;
        await setup.restore(backup);
        throw new ConnectionLost('cut');
      };
      setup.startSender();
      await setup.publish('t', 'a');
      expect(await setup.values('t')).toEqual(['a']);
    }));

  it('names a lost record whose offset compaction has emptied since', () =>
    VirtualSetup.run(async (setup) => {
      await setup.admin.createTopic({ name: 't', partitions: 1, configs: COMPACT });
      await loseTwo(setup);
      const producer = new Producer(setup.server());
      for (let n = 0; n < 6; n++) {
        await producer.send('t', { key: text('x'), value: text('x') });
        await setup.pass(2_000);
      }
      expect((await setup.records('t')).filter(({ offset }) => offset <= 2)).toHaveLength(1);
      setup.startSender();
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toMatchObject([
        { kind: 'serverWentBack', resent: [], lost: [range(1, 2)] },
      ]);
    }, CLEANING));

  it('finds the loss with a journal of an earlier version, by the contents of the records', () =>
    VirtualSetup.run(async (setup) => {
      await setup.admin.createTopic({
        name: 't',
        partitions: 1,
        configs: { 'compression.type': 'gzip' },
      });
      await loseTwo(setup);
      await makeJournalEarlier(setup);
      await setup.write('t', 'x', 'y');
      setup.startSender();
      await setup.rest();
      expect(await setup.values('t')).toEqual(['a', 'x', 'y', 'b', 'c']);
    }));
});

describe('an outbox that cannot check for a restore', () => {
  const unchecked = (advice: RegExp) => ({
    kind: 'restoreUnchecked',
    message: expect.stringMatching(advice) as string,
    atMs: expect.any(Number) as number,
  });

  it('says so with the first batch, and once for each topic, if the user may not read', () =>
    VirtualSetup.run(async (setup) => {
      const notices = [unchecked(/ t: .*right to read/), unchecked(/ u: .*right to read/)];
      setup.imitation = writeOnly;
      setup.startSender();
      await setup.publish('t', 'a');
      await setup.publish('u', 'a');
      const first = setup.outbox.getSnapshot().notices;
      expect(first).toEqual(notices);
      await setup.pass(5_000);
      setup.sender!.reachable();
      await setup.publish('t', 'b', 'c');
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toEqual(first);
      await setup.stopSender();
      setup.startSender();
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toEqual(first);
      expect(await setup.values('t')).toEqual(['a', 'b', 'c']);
    }));

  it('says so when it misses a loss, because it had noted nothing about the batch', () =>
    VirtualSetup.run(async (setup) => {
      await loseTwo(setup);
      await setup.write('t', 'x', 'y', 'z');
      setup.imitation = writeOnly;
      setup.startSender();
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toEqual([unchecked(/right to read/)]);
    }));

  it('says so if an earlier release has kept nothing about the last batch', () =>
    VirtualSetup.run(async (setup) => {
      setup.startSender();
      await setup.publish('t', 'a');
      const record = { value: text('filler') };
      await Promise.all(Array.from({ length: 1100 }, () => setup.outbox.append('busy', record)));
      await setup.outbox.flush();
      await setup.rest();
      await setup.stopSender();
      await makeJournalEarlier(setup);
      setup.startSender();
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toEqual([unchecked(/ t: an earlier release/)]);
    }));

  it('says so if the user has lost all rights to the topic', () =>
    VirtualSetup.run(async (setup) => {
      await loseTwo(setup);
      setup.imitation = async (api, _, pass) => {
        if (api !== 'Metadata') return pass();
        const answer = (await pass()) as MetadataResponse;
        const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
        return { ...answer, topics: answer.topics.map((topic) => ({ ...topic, errorCode })) };
      };
      setup.startSender();
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toEqual([unchecked(/right to read/)]);
    }));

  it('says so if compaction has emptied the offsets of its last batch long after it was sent', () =>
    VirtualSetup.run(async (setup) => {
      await setup.admin.createTopic({ name: 't', partitions: 1, configs: COMPACT });
      await loseTwo(setup);
      setup.clock.suspend(2 * DAY_MS);
      const producer = new Producer(setup.server());
      for (let n = 0; n < 6; n++) {
        await producer.send('t', { key: text('x'), value: text('x') });
        await setup.pass(2_000);
      }
      setup.startSender();
      await setup.rest();
      expect(setup.outbox.getSnapshot().notices).toEqual([unchecked(/min.compaction.lag.ms/)]);
    }, CLEANING));
});

describe('on a server that gives its producer id to somebody else too, an outbox', () => {
  /** The other producer writes its first batch between the plan and the delivery. */
  const racing = (setup: VirtualSetup): Imitation => {
    let isFirst = true;
    return async (api, body: Produce, pass) => {
      if (api !== 'Produce' || !isFirst) return pass();
      isFirst = false;
      await writeAs(setup, batchOf(body).producerId, 0);
      return pass();
    };
  };

  it.each([
    ['any first sequence number', racing],
    ['only the first sequence number 0', (setup: VirtualSetup) => beginningAtZero(racing(setup))],
  ])('does not take the acknowledgement of the other batch for its own: %s', (_, imitation) =>
    VirtualSetup.run(async (setup) => {
      setup.imitation = imitation(setup);
      setup.startSender();
      const [appended] = await setup.publish('t', 'own', 'next');
      expect(await setup.values('t')).toEqual(['other', 'own', 'next']);
      expect(setup.outbox.fateOf(appended!)).toMatchObject({ state: 'sent', offset: 1 });
    }),
  );
});

describe('without a loss, an outbox', () => {
  it.each([
    ['compaction', COMPACT, 0],
    ['compaction, after the producer has expired', COMPACT, 2 * DAY_MS],
    ['retention', { 'retention.ms': '1000', 'segment.ms': '100' }, 0],
  ])('reports no loss and sends nothing twice after %s', (_, configs, awayMs) =>
    VirtualSetup.run(async (setup) => {
      await setup.admin.createTopic({ name: 't', partitions: 1, configs });
      setup.startSender();
      await setup.publish('t', 'k', 'k');
      await setup.stopSender();
      setup.clock.suspend(awayMs);
      for (let n = 0; n < 4; n++) {
        await setup.write('t', 'k');
        await setup.pass(2_000);
      }
      const before = await setup.records('t');
      expect(before.filter(({ offset }) => offset < 2)).toEqual([]);
      setup.asked.length = 0;
      setup.startSender();
      await setup.rest();
      expect(setup.asked).toContain('Fetch');
      await setup.stopSender();
      setup.imitation = writeOnlyWithVerdicts;
      setup.startSender();
      await setup.rest();
      expect(setup.asked).not.toContain('Produce');
      expect(kinds(setup)).toEqual(awayMs > 0 ? ['restoreUnchecked'] : []);
    }, CLEANING),
  );

  it('does not send a batch again from which compaction has removed records', () =>
    VirtualSetup.run(async (setup) => {
      await setup.admin.createTopic({ name: 't', partitions: 1, configs: COMPACT });
      for (const key of ['k', 'l'])
        await setup.outbox.append('t', { key: text(key), value: text(key) });
      const stored = new Promise<void>((resolve) => {
        setup.imitation = (api, _, pass) =>
          api === 'Produce' ? pass().then(() => new Promise(() => resolve())) : pass();
      });
      setup.startSender();
      await stored;
      await setup.stopSender();
      setup.imitation = undefined;
      for (const value of ['k', 'm']) {
        await setup.pass(2_000);
        await setup.write('t', value);
      }
      await setup.pass(2_000);
      setup.startSender();
      await setup.rest();
      expect(await setup.values('t')).toEqual(['l', 'k', 'm']);
    }, CLEANING));

  it('sends for a user who may write but not read', () =>
    VirtualSetup.run(async (setup) => {
      const partitions = [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }];
      setup.imitation = (api, _, pass) =>
        api === 'Fetch' ? Promise.resolve({ errorCode: 0, responses: [{ partitions }] }) : pass();
      await loseTwo(setup);
      setup.startSender();
      await setup.publish('t', 'd');
      expect(await setup.values('t')).toEqual(['a', 'b', 'c', 'd']);
    }));

  it('stops reconnecting to a server that keeps closing its idle connection', () =>
    VirtualSetup.run(async (setup) => {
      setup.startSender();
      await setup.publish('t', 'a');
      for (let closes = 0; closes < 6; closes++) {
        await setup.rest();
        setup.asked.length = 0;
        setup.cutLinks();
      }
      await setup.rest();
      expect(setup.asked).toEqual([]);
    }));

  it('sends a new record at once, although an earlier check waits for its next attempt', () =>
    VirtualSetup.run(async (setup) => {
      setup.startSender();
      await setup.publish('t', 'a');
      setup.isOnline = false;
      setup.cutLinks();
      const { actor } = setup.sender!;
      while (actor.getSnapshot().context.failures < 8) await setup.pass(100);
      setup.isOnline = true;
      const startMs = setup.clock.monotonicMs();
      await setup.publish('t', 'b');
      expect(setup.clock.monotonicMs() - startMs).toBeLessThan(5_000);
    }));
});
