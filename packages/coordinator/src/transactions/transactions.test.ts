/**
 * Tests the transaction coordinator: committed and aborted transactions, timeouts, fenced producers, failed appends,
 * and the failover to another coordinator.
 */
import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { FakeTransactionHost } from '../testing/fake-transaction-host.ts';
import type { ProducerIdentity, TransactionMetadata, TransactionVersion } from './metadata.ts';
import type { TransactionConfig } from './host.ts';
import { encodeTransaction } from './records.ts';

const TIMEOUT_MS = 60_000;
const WORDS = [
  { topic: 'words', partition: 0 },
  { topic: 'words', partition: 1 },
];

/** Starts a coordinator. The returned functions send requests with the transactional id `checkout`. */
const start = async (config: Partial<TransactionConfig> = {}) => {
  const host = await FakeTransactionHost.start(config);
  const init = (expected?: ProducerIdentity) =>
    host.coordinator.initProducerId('checkout', TIMEOUT_MS, expected);
  const add = (producer: ProducerIdentity, version: TransactionVersion = 2, partitions = WORDS) =>
    host.coordinator.addPartitions('checkout', producer, partitions, version);
  const end = (producer: ProducerIdentity, isCommit: boolean, version: TransactionVersion = 2) =>
    host.coordinator.end('checkout', producer, isCommit, version);
  const status = () => host.coordinator.describe('checkout').status;
  return { host, init, add, end, status };
};

/** Starts with a producer that has the last usable epoch. */
const atLastEpoch = async () => {
  const setup = await start();
  const { host } = setup;
  const producer = await setup.init();
  const { errorCode: _, transactionalId, ...known } = host.coordinator.describe('checkout');
  const value = { ...(known as TransactionMetadata), producerEpoch: 0x7ffe };
  await host.append(0, [encodeTransaction({ type: 'transaction', transactionalId, value })]);
  await host.restart();
  return { ...setup, producer: { ...producer, producerEpoch: 0x7ffe } };
};

describe('a transaction', () => {
  it('is committed with a marker in each partition, and the next one has a higher epoch', async () => {
    const { host, init, add, end, status } = await start();
    const producer = await init();
    expect(producer).toEqual({ errorCode: 0, producerId: 0, producerEpoch: 0 });
    expect(status()).toBe('Empty');
    expect(await add(producer)).toBe(ErrorCode.NONE);
    expect(status()).toBe('Ongoing');
    const next = await end(producer, true);
    expect(next).toEqual({ errorCode: 0, producerId: 0, producerEpoch: 1 });
    await host.clock.settle();
    expect(host.markers).toEqual(['words-0 commit 0/1 by 1', 'words-1 commit 0/1 by 1']);
    expect(status()).toBe('CompleteCommit');
    expect(await add(next)).toBe(ErrorCode.NONE);
    expect(await end(next, false)).toMatchObject({ errorCode: 0, producerEpoch: 2 });
  });

  it('of an older client keeps its epoch', async () => {
    const { host, init, add, end } = await start();
    const producer = await init();
    await add(producer, 0);
    expect(await end(producer, false, 0)).toMatchObject({ errorCode: 0, producerEpoch: 0 });
    await host.clock.settle();
    expect(host.markers).toEqual(['words-0 abort 0/0 by 1', 'words-1 abort 0/0 by 1']);
    expect(await add(producer, 0)).toBe(ErrorCode.NONE);
  });

  it('waits for the end of the previous one, and is refused after a timeout', async () => {
    const { host, init, add, end } = await start();
    const producer = await init();
    await add(producer);
    host.markerErrors.set('words-1', ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const next = await end(producer, true);
    let answer: ErrorCode | undefined;
    void add(next).then((errorCode) => (answer = errorCode));
    await host.clock.advance(500);
    expect(answer).toBeUndefined();
    host.markerErrors.clear();
    await host.clock.advance(1000);
    expect(answer).toBe(ErrorCode.NONE);
    expect(host.markers).toEqual(['words-0 commit 0/1 by 1', 'words-1 commit 0/1 by 1']);
    host.markerErrors.set('words-0', ErrorCode.NOT_ENOUGH_REPLICAS);
    const third = await end(next, true);
    const late = add(third);
    await host.clock.advance(2_500);
    expect(await late).toBe(ErrorCode.CONCURRENT_TRANSACTIONS);
  });

  it('is completed even if a partition was deleted or already has its marker', async () => {
    const { host, init, add, end, status } = await start();
    const producer = await init();
    await add(producer);
    host.markerErrors.set('words-0', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    host.markerErrors.set('words-1', ErrorCode.INVALID_PRODUCER_EPOCH);
    await end(producer, true);
    await host.clock.settle();
    expect(status()).toBe('CompleteCommit');
  });

  it('is completed by the next coordinator with the decided outcome', async () => {
    const { host, init, add, end, status } = await start();
    const producer = await init();
    await add(producer);
    host.markerErrors.set('words-1', 'silent');
    const next = await end(producer, true);
    host.markerErrors.clear();
    await host.restart();
    await host.clock.settle();
    expect(host.markers).toEqual([
      'words-0 commit 0/1 by 1',
      'words-0 commit 0/1 by 2',
      'words-1 commit 0/1 by 2',
    ]);
    expect(status()).toBe('CompleteCommit');
    expect(await add(next)).toBe(ErrorCode.NONE);
  });

  it('that is past its timeout when the log is loaded, as from a backup, cannot be committed', async () => {
    const { host, init, add, end, status } = await start({
      timeoutCheckIntervalMs: 10 * TIMEOUT_MS,
    });
    const producer = await init();
    await add(producer, 0);
    await host.clock.advance(2 * TIMEOUT_MS);
    await host.restart();
    await host.clock.settle();
    expect(status()).toBe('CompleteAbort');
    expect(await end(producer, true, 0)).toMatchObject({ errorCode: ErrorCode.PRODUCER_FENCED });
  });

  it('is aborted after its timeout, and its producer can continue with a new epoch', async () => {
    const { host, init, add, end, status } = await start();
    const producer = await init();
    await add(producer);
    await host.clock.advance(TIMEOUT_MS);
    expect(status()).toBe('Ongoing');
    await host.clock.advance(10_000);
    expect(status()).toBe('CompleteAbort');
    expect(host.markers[0]).toBe('words-0 abort 0/1 by 1');
    expect(await end(producer, true)).toMatchObject({ errorCode: ErrorCode.INVALID_TXN_STATE });
    expect(await add(producer)).toBe(ErrorCode.PRODUCER_FENCED);
    const again = await init(producer);
    expect(again).toEqual({ errorCode: 0, producerId: 0, producerEpoch: 1 });
    expect(await add(again)).toBe(ErrorCode.NONE);
  });

  it('without records can be aborted to get a new epoch, but not committed', async () => {
    const { host, init, end, status } = await start();
    const producer = await init();
    expect(await end(producer, true)).toMatchObject({ errorCode: ErrorCode.INVALID_TXN_STATE });
    const next = await end(producer, false);
    expect(next).toMatchObject({ errorCode: 0, producerEpoch: 1 });
    // The previous transaction is still ending.
    expect(await end(next, false)).toMatchObject({ errorCode: 0, producerEpoch: 2 });
    await host.clock.settle();
    expect(status()).toBe('CompleteAbort');
    expect(host.markers).toEqual([]);
  });
});

describe('a producer that repeats a request after a lost response', () => {
  it.each([0, 2] as const)(
    'receives the outcome of its transaction (version %i)',
    async (version) => {
      const { host, init, add, end } = await start();
      const producer = await init();
      await add(producer, version);
      host.markerErrors.set('words-0', 'silent');
      const next = await end(producer, true, version);
      expect(await end(producer, true, version)).toEqual(next);
      expect(await end(producer, false, version)).toMatchObject({
        errorCode: ErrorCode.INVALID_TXN_STATE,
      });
      await host.restart();
      host.markerErrors.clear();
      await host.clock.settle();
      expect(await end(producer, true, version)).toEqual(next);
    },
  );

  it('receives the same epoch, even from another coordinator', async () => {
    const { host, init } = await start();
    const first = await init();
    const second = await init(first);
    expect(second).toMatchObject({ errorCode: 0, producerEpoch: 1 });
    expect(await init(first)).toEqual(second);
    await host.restart();
    expect(await init(first)).toEqual(second);
    const third = await init();
    expect(third.producerEpoch).toBe(2);
    expect(await init(first)).toMatchObject({ errorCode: ErrorCode.PRODUCER_FENCED });
  });
});

describe('a second producer with the same transactional id', () => {
  it('fences the first one, after its open transaction was aborted', async () => {
    const { host, init, add, end } = await start();
    const first = await init();
    await add(first);
    const second = await init();
    expect(second).toEqual({ errorCode: 0, producerId: 0, producerEpoch: 2 });
    expect(host.markers).toEqual(['words-0 abort 0/1 by 1', 'words-1 abort 0/1 by 1']);
    expect(await add(first)).toBe(ErrorCode.PRODUCER_FENCED);
    expect(await end(first, true)).toMatchObject({ errorCode: ErrorCode.PRODUCER_FENCED });
    await add(second);
    // An outdated producer cannot abort the transaction of the new one.
    expect(await init(first)).toMatchObject({ errorCode: ErrorCode.PRODUCER_FENCED });
    expect(await end(second, true)).toMatchObject({ errorCode: 0 });
  });
});

describe('a producer with exhausted epochs', () => {
  it('gets a new producer id when its transaction ends', async () => {
    const { host, init, add, end, producer } = await atLastEpoch();
    await add(producer);
    const next = await end(producer, true);
    expect(next).toEqual({ errorCode: 0, producerId: 1, producerEpoch: 0 });
    expect(await end(producer, true)).toEqual(next);
    await host.clock.settle();
    expect(host.markers).toContain('words-0 commit 0/32767 by 2');
    expect(await end(producer, true)).toEqual(next);
    expect(await add(next)).toBe(ErrorCode.NONE);
    expect(await init()).toMatchObject({ producerId: 1, producerEpoch: 2 });
  });

  it.each(['adds partitions', 'aborts', 'requests an epoch'] as const)(
    'waits for the end of its last transaction when it %s with its new id',
    async (what) => {
      const { host, init, add, end, producer } = await atLastEpoch();
      await add(producer);
      host.markerErrors.set('words-0', ErrorCode.NOT_LEADER_OR_FOLLOWER);
      const next = await end(producer, true);
      expect(next).toMatchObject({ producerId: 1, producerEpoch: 0 });
      expect(host.coordinator.verify('checkout', next, WORDS)[0]).toBe(
        ErrorCode.CONCURRENT_TRANSACTIONS,
      );
      const asked = {
        'adds partitions': () => add(next),
        aborts: () => end(next, false),
        'requests an epoch': () => init(next),
      }[what]();
      await host.clock.advance(100);
      host.markerErrors.clear();
      await host.clock.advance(1_000);
      const answer = await asked;
      expect(typeof answer === 'number' ? answer : answer.errorCode).toBe(ErrorCode.NONE);
    },
  );

  it('continues with another id after its transaction has timed out', async () => {
    const { host, init, add, end, status, producer } = await atLastEpoch();
    await add(producer);
    await host.clock.advance(TIMEOUT_MS + 10_000);
    expect(status()).toBe('CompleteAbort');
    const next = await init(producer);
    expect(next).toEqual({ errorCode: 0, producerId: 1, producerEpoch: 0 });
    expect(await init(producer)).toEqual(next);
    await add(next);
    // With an epoch above the maximum the abort could not be written, and readers would wait forever.
    await host.clock.advance(TIMEOUT_MS + 10_000);
    expect(status()).toBe('CompleteAbort');
    expect(await end(next, false)).toMatchObject({ errorCode: 0, producerEpoch: 1 });
  });
});

describe('the leader of a partition', () => {
  it('can verify whether records of a producer belong to a transaction', async () => {
    const { host, init, add, end } = await start();
    const producer = await init();
    const verify = (of: ProducerIdentity) => host.coordinator.verify('checkout', of, WORDS);
    await add(producer, 0, WORDS.slice(0, 1));
    expect(verify(producer)).toEqual([ErrorCode.NONE, ErrorCode.TRANSACTION_ABORTABLE]);
    expect(verify({ ...producer, producerEpoch: 5 })[0]).toBe(ErrorCode.PRODUCER_FENCED);
    expect(verify({ ...producer, producerId: 5 })[0]).toBe(ErrorCode.INVALID_PRODUCER_ID_MAPPING);
    await end(producer, true, 0);
    await host.clock.settle();
    expect(verify(producer)[0]).toBe(ErrorCode.TRANSACTION_ABORTABLE);
    expect(host.coordinator.verify('missing', producer, WORDS)[0]).toBe(
      ErrorCode.INVALID_PRODUCER_ID_MAPPING,
    );
  });
});

describe('a failed append', () => {
  it('changes nothing, and the request can be repeated', async () => {
    const { host, init, add, end, status } = await start();
    const producer = await init();
    await add(producer);
    host.appends = { refuse: ErrorCode.NOT_ENOUGH_REPLICAS };
    expect(await end(producer, true)).toMatchObject({
      errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
    });
    expect(status()).toBe('Ongoing');
    host.appends = 'commit';
    expect(await end(producer, true)).toMatchObject({ errorCode: 0 });
  });

  it('may still be committed after a timeout, and then has its normal effect', async () => {
    const { host, init, add, end, status } = await start();
    const producer = await init();
    await add(producer);
    host.appends = 'hold';
    const ending = end(producer, true);
    await host.clock.advance(5_000);
    expect(await ending).toMatchObject({ errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE });
    const again = end(producer, true);
    host.appends = 'commit';
    host.commitHeld();
    expect(await again).toMatchObject({ errorCode: 0, producerEpoch: 1 });
    await host.clock.settle();
    expect(status()).toBe('CompleteCommit');
  });
});

describe('a transactional id', () => {
  it('expires if it is not used', async () => {
    const { host, init, add, status } = await start({ idExpirationMs: 7_200_000 });
    await init();
    await host.coordinator.initProducerId('busy', TIMEOUT_MS * 15, undefined);
    await host.clock.advance(3_600_000);
    expect(status()).toBe('Empty');
    await host.clock.advance(3_600_000);
    expect(status()).toBeUndefined();
    await host.restart();
    expect(host.coordinator.describe('checkout').errorCode).toBe(
      ErrorCode.TRANSACTIONAL_ID_NOT_FOUND,
    );
    expect(await add({ producerId: 0, producerEpoch: 0 })).toBe(
      ErrorCode.INVALID_PRODUCER_ID_MAPPING,
    );
  });

  it('is refused above the limit for ids, and with a timeout out of range', async () => {
    const { host, init } = await start({ idsMax: 1 });
    await init();
    const ask = (id: string, timeoutMs: number) =>
      host.coordinator.initProducerId(id, timeoutMs, undefined);
    expect(await ask('another', TIMEOUT_MS)).toMatchObject({
      errorCode: ErrorCode.POLICY_VIOLATION,
    });
    for (const timeoutMs of [0, -1, 900_001])
      expect(await ask('checkout', timeoutMs)).toMatchObject({
        errorCode: ErrorCode.INVALID_TRANSACTION_TIMEOUT,
      });
    expect(await ask('', TIMEOUT_MS)).toMatchObject({ errorCode: ErrorCode.INVALID_REQUEST });
  });

  it('is refused by a broker that does not lead its partition or is still loading it', async () => {
    const { host, init } = await start();
    host.coordinator.unload(0);
    expect(await init()).toMatchObject({ errorCode: ErrorCode.NOT_COORDINATOR });
    let ended = (): void => {};
    const whole = new Promise<void>((resolve) => (ended = resolve));
    const loading = host.coordinator.load(
      0,
      9,
      (async function* () {
        await whole;
        yield* [];
      })(),
    );
    expect(await init()).toMatchObject({ errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS });
    expect(host.coordinator.list()).toBeUndefined();
    ended();
    await loading;
    expect(await init()).toMatchObject({ errorCode: 0 });
    expect(host.coordinator.list()).toHaveLength(1);
  });
});
