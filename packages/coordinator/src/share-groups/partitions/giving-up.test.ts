/** Tests which deliveries use up an attempt, and what remains of the records that a share group gives up. */
import { AcknowledgeType, ErrorCode, GiveUpReason, StartRule } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { LOCK_MS, TestQueue } from './testing/test-queue.ts';

const { ACCEPT, RELEASE, REJECT, START, RETURN } = AcknowledgeType;
const { DELIVERY_LIMIT, REJECTED, DELETED } = GiveUpReason;
const REPORTING = { reportsStarts: true };

/** The stored counts at the delivery limit, rejected, and deleted. */
const countsOf = async ({ persister, share }: TestQueue): Promise<readonly number[]> => {
  const { state } = await persister.read(share.key, -1);
  return state!.givenUp?.map(({ count }) => count) ?? [0, 0, 0];
};

describe('a member that reports its starts', () => {
  it('uses up no attempt of the records that it returns', async () => {
    const queue = await TestQueue.with([3]);
    for (let round = 0; round < 8; round++) {
      expect(queue.acquire('a', 3, REPORTING)).toEqual([
        { firstOffset: 0, lastOffset: 2, deliveryCount: 1, startRule: StartRule.FREE },
      ]);
      expect(await queue.acknowledge('a', 0, 2, RETURN)).toBe(ErrorCode.NONE);
    }
  });

  it.each(['leaves', 'lets its lock end'])(
    'uses up only attempts of what it has started when it %s',
    async (how) => {
      const queue = await TestQueue.with([3]);
      queue.take('a', 3, REPORTING);
      await queue.acknowledge('a', 0, 1, RELEASE, START);
      if (how === 'leaves') await queue.share.release('a');
      else await queue.clock.advance(LOCK_MS);
      expect(queue.acquire('b', 3, REPORTING)).toEqual([
        { firstOffset: 0, lastOffset: 0, deliveryCount: 2, startRule: StartRule.FREE },
        { firstOffset: 1, lastOffset: 1, deliveryCount: 2, startRule: StartRule.ANNOUNCED },
        { firstOffset: 2, lastOffset: 2, deliveryCount: 1, startRule: StartRule.ANNOUNCED },
      ]);
    },
  );

  it('brings a record that crashes it to the limit, even if the leader changes each time', async () => {
    const queue = await TestQueue.with([3]);
    const rules: number[] = [];
    for (;;) {
      const [first] = queue.acquire('a', 3, REPORTING);
      if (first!.firstOffset > 0) break;
      rules.push(first!.startRule);
      if (first!.startRule !== StartRule.FREE) await queue.acknowledge('a', 0, 0, START);
      await queue.share.release('a');
      await queue.fail();
    }
    const { FREE, ANNOUNCED, ALONE } = StartRule;
    expect(rules).toEqual([FREE, ANNOUNCED, ANNOUNCED, ANNOUNCED, ANNOUNCED, ALONE]);
    await queue.share.release('a');
    expect(queue.take('b')).toBe('1-2*1');
    expect(await countsOf(queue)).toEqual([1, 0, 0]);
  });
});

/** Gives up offset 0 at the limit, rejects offset 1, accepts offset 2, and deletes offsets 3 to 7. */
async function giveUpSome(queue: TestQueue): Promise<void> {
  queue.take('a', 3, { isExact: true });
  await queue.acknowledge('a', 0, 2, RELEASE, REJECT, ACCEPT);
  queue.take('a', 1, { isExact: true });
  await queue.share.release('a');
  queue.logStartOffset = 8;
  queue.share.logStartMoved(8);
  await queue.clock.settle();
}

describe('records that are given up', () => {
  it('are counted for good', async () => {
    const queue = await TestQueue.with([10], { deliveriesMax: 2 });
    await giveUpSome(queue);
    await queue.fail();
    queue.take('b');
    await queue.acknowledge('b', 8, 9, REJECT);
    expect(queue.share.progress).toMatchObject({ startOffset: 10 });
    expect((await queue.persister.read(queue.share.key, -1)).state!.givenUp).toMatchObject([
      { reason: DELIVERY_LIMIT, count: 1, latest: [{ firstOffset: 0, deliveryCount: 2 }] },
      {
        reason: REJECTED,
        count: 3,
        latest: [{ lastOffset: 1 }, { firstOffset: 8, lastOffset: 9 }],
      },
      { reason: DELETED, count: 5, latest: [{ firstOffset: 3, lastOffset: 7, deliveryCount: 0 }] },
    ]);
  });

  it.each([
    ['accepted', ACCEPT, 0],
    ['rejected', REJECT, 1],
  ])(
    'are counted right if the response to a write is lost and the record is then %s',
    async (_, type, count) => {
      const queue = await TestQueue.with([1]);
      queue.take('a');
      queue.persister.holdsWrites = true;
      const answer = queue.acknowledge('a', 0, 0, REJECT);
      queue.persister.holdsWrites = false;
      queue.persister.settle('lost');
      expect(await answer).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
      await queue.acknowledge('a', 0, 0, type);
      expect(await countsOf(queue)).toEqual([0, count, 0]);
    },
  );

  it('do not include a marker that retention has deleted', async () => {
    const queue = await TestQueue.with([1]);
    queue.take('a');
    await queue.acknowledge('a', 0, 0);
    queue.append(1, false);
    queue.take('a');
    await queue.clock.settle();
    queue.logStartOffset = 2;
    await queue.fail();
    expect(await countsOf(queue)).toEqual([0, 0, 0]);
  });

  it('are finished only after their dead letters are written, by the next leader if need be', async () => {
    const queue = await TestQueue.with([10], { deliveriesMax: 2 });
    queue.deadLetters.state = 'failing';
    await giveUpSome(queue);
    queue.share.fence(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    await queue.fail();
    expect(queue.take('b')).toBe('8-9*1');
    await queue.acknowledge('b', 8, 9);
    await queue.clock.advance(60_000);
    expect(queue.share.progress).toMatchObject({ startOffset: 0, unfinished: 7 });
    queue.deadLetters.state = 'writable';
    await queue.clock.advance(60_000);
    expect(queue.deadLetters.letters).toEqual([
      { firstOffset: 0, lastOffset: 0, deliveryCount: 2, reason: DELIVERY_LIMIT },
      { firstOffset: 1, lastOffset: 1, deliveryCount: 1, reason: REJECTED },
      { firstOffset: 3, lastOffset: 7, deliveryCount: 0, reason: DELETED },
    ]);
    expect(queue.share.progress).toMatchObject({ startOffset: 10, unfinished: 0 });
    expect(await countsOf(queue)).toEqual([1, 1, 5]);
  });
});
