import { AcknowledgeType, ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { DeliveryState } from './persister.ts';
import { LOCK_MS, TestQueue } from './testing/test-queue.ts';

const { GAP, ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType;

describe('a share partition', () => {
  it('delivers each record to one member', async () => {
    const queue = await TestQueue.with([10, 10, 10]);
    expect(queue.take('a', 10)).toBe('0-9*1');
    expect(queue.take('b', 10)).toBe('10-19*1');
    expect(queue.take('a')).toBe('20-29*1');
    expect(queue.take('b')).toBe('');
  });

  it('moves its start offset when records are finished in order', async () => {
    const queue = await TestQueue.with([10, 10]);
    queue.take('a', 10);
    queue.take('b', 10);
    expect(await queue.acknowledge('b', 10, 19)).toBe(ErrorCode.NONE);
    expect(queue.share.progress).toMatchObject({ startOffset: 0, nextOffset: 20, unfinished: 10 });
    expect(await queue.acknowledge('a', 0, 9)).toBe(ErrorCode.NONE);
    expect(queue.share.progress).toMatchObject({ startOffset: 20, unfinished: 0, rangeCount: 0 });
    expect(queue.persister.writes.slice(1)).toEqual([
      {
        stateEpoch: 0,
        leaderEpoch: 1,
        startOffset: 0,
        deliveryCompleteCount: 10,
        batches: [
          {
            firstOffset: 10,
            lastOffset: 19,
            deliveryState: DeliveryState.ACKNOWLEDGED,
            deliveryCount: 1,
          },
        ],
      },
      // What is below the start offset needs no state.
      { stateEpoch: 0, leaderEpoch: 1, startOffset: 20, deliveryCompleteCount: 0, batches: [] },
    ]);
  });

  it('accepts one type for each record', async () => {
    const queue = await TestQueue.with([6]);
    queue.take('a');
    const types = [ACCEPT, RELEASE, RELEASE, REJECT, GAP, ACCEPT];
    expect(await queue.acknowledge('a', 0, 5, ...types)).toBe(ErrorCode.NONE);
    expect(queue.share.progress).toMatchObject({ startOffset: 1, unfinished: 2, rangeCount: 3 });
    expect(queue.take('b')).toBe('1-2*2');
  });

  it('refuses acknowledgements of records that the member does not have, and applies none of them', async () => {
    const queue = await TestQueue.with([10, 10]);
    expect(await queue.acknowledge('a', 0, 9)).toBe(ErrorCode.INVALID_RECORD_STATE);
    queue.take('a', 10);
    queue.take('b', 10);
    expect(await queue.acknowledge('a', 0, 10)).toBe(ErrorCode.INVALID_RECORD_STATE);
    expect(await queue.acknowledge('a', 0, 20)).toBe(ErrorCode.INVALID_REQUEST);
    expect(queue.share.progress!.unfinished).toBe(20);
    expect(await queue.acknowledge('a', 0, 9)).toBe(ErrorCode.NONE);
    // A repeated acknowledgement of finished records is no error.
    expect(await queue.acknowledge('a', 0, 9)).toBe(ErrorCode.NONE);
    expect(await queue.acknowledge('a', 0, 9, RELEASE)).toBe(ErrorCode.NONE);
    expect(queue.take('a')).toBe('');
  });

  it('delivers records again when their lock ends', async () => {
    const queue = await TestQueue.with([10]);
    queue.take('a');
    await queue.clock.advance(LOCK_MS - 1);
    expect(queue.take('b')).toBe('');
    await queue.clock.advance(1);
    expect(queue.take('b')).toBe('0-9*2');
    expect(await queue.acknowledge('a', 0, 9)).toBe(ErrorCode.INVALID_RECORD_STATE);
  });

  it('renews a lock', async () => {
    const queue = await TestQueue.with([10]);
    queue.take('a');
    await queue.clock.advance(LOCK_MS - 1);
    expect(await queue.acknowledge('a', 0, 4, RENEW)).toBe(ErrorCode.NONE);
    await queue.clock.advance(LOCK_MS - 1);
    expect(queue.take('b')).toBe('5-9*2');
    expect(await queue.acknowledge('a', 0, 4)).toBe(ErrorCode.NONE);
    queue.settings = { ...queue.settings, isRenewEnabled: false };
    expect(await queue.acknowledge('b', 5, 9, RENEW)).toBe(ErrorCode.INVALID_RECORD_STATE);
  });

  it('gives members time for their acknowledgements after the process was suspended', async () => {
    const queue = await TestQueue.with([10]);
    queue.take('a');
    await queue.clock.suspend(2 * LOCK_MS);
    expect(await queue.acknowledge('a', 0, 4)).toBe(ErrorCode.NONE);
    await queue.clock.advance(1000);
    expect(queue.take('b')).toBe('5-9*2');
  });

  it('gives the records of a member that leaves to others at once', async () => {
    const queue = await TestQueue.with([10, 10]);
    queue.take('a', 10);
    queue.take('b', 10);
    expect(await queue.share.release('a')).toBe(ErrorCode.NONE);
    expect(queue.take('b')).toBe('0-9*2');
    expect(queue.persister.writes.at(-1)!.batches).toEqual([
      { firstOffset: 0, lastOffset: 9, deliveryState: DeliveryState.AVAILABLE, deliveryCount: 1 },
    ]);
  });

  it('archives a record after its last delivery', async () => {
    const queue = await TestQueue.with([1, 1], { deliveriesMax: 2 });
    queue.take('a', 1);
    await queue.acknowledge('a', 0, 0, RELEASE);
    expect(queue.take('a', 1)).toBe('0*2');
    await queue.acknowledge('a', 0, 0, RELEASE);
    expect(queue.take('a')).toBe('1*1');
    expect(queue.share.progress!.startOffset).toBe(1);
  });

  it('delivers new records only while few enough are unfinished', async () => {
    const queue = await TestQueue.with(Array(30).fill(10), { undecidedMax: 100 });
    expect(queue.take('a')).toBe('0-99*1');
    expect(queue.share.fetchOffset).toBeUndefined();
    await queue.acknowledge('a', 50, 59);
    // The finished records in the middle do not count.
    expect(queue.take('b')).toBe('100-109*1');
    await queue.acknowledge('a', 0, 0, RELEASE);
    expect(queue.take('b')).toBe('0*2');
  });
});

describe('the acquire modes', () => {
  it('return whole batches, or exactly the requested number', async () => {
    const queue = await TestQueue.with([10, 10, 10]);
    expect(queue.take('a', 11)).toBe('0-19*1');
    expect(queue.take('a', 4, { isExact: true })).toBe('20-23*1');
    expect(queue.take('a', 4)).toBe('24-29*1');
  });

  it('list the acquired records in parts of the batch size', async () => {
    const queue = await TestQueue.with([10, 10, 10, 10]);
    expect(queue.take('a', 40, { batchSize: 15 })).toBe('0-19*1 20-39*1');
    expect(queue.share.progress!.rangeCount).toBe(1);
  });

  it('need one range for a million records', async () => {
    const queue = await TestQueue.with(Array(1000).fill(1000), { undecidedMax: 2_000_000 });
    expect(queue.take('a', 1_000_000, { batchSize: 1_000_000 })).toBe('0-999999*1');
    expect(queue.share.progress!.rangeCount).toBe(1);
    await queue.acknowledge('a', 500_000, 500_000, RELEASE);
    expect(queue.share.progress!.rangeCount).toBe(3);
    expect(queue.take('a')).toBe('500000*2');
  });
});

describe('records that nobody may get', () => {
  it('are skipped: batches without deliverable records, and gaps between batches', async () => {
    const queue = new TestQueue();
    queue.append(10, false);
    queue.append(10);
    queue.append(5, false);
    queue.append(10, true, 5);
    await queue.clock.settle();
    expect(queue.take('a')).toBe('10-19*1 30-39*1');
    await queue.acknowledgeAll('a', [
      { firstOffset: 10, lastOffset: 19, acknowledgeTypes: [ACCEPT] },
      { firstOffset: 30, lastOffset: 39, acknowledgeTypes: [ACCEPT] },
    ]);
    expect(queue.share.progress).toMatchObject({ startOffset: 40, rangeCount: 0 });
  });

  it('are skipped when compaction has removed them since their delivery', async () => {
    const queue = await TestQueue.with([10, 10]);
    queue.take('a');
    await queue.share.release('a');
    queue.batches.shift();
    expect(queue.take('a')).toBe('10-19*2');
    expect(queue.share.progress!.startOffset).toBe(10);
  });

  it('are dropped when the log start offset moves', async () => {
    const queue = await TestQueue.with([10, 10, 10]);
    queue.take('a', 10);
    queue.logStartOffset = 15;
    queue.share.logStartMoved(15);
    expect(await queue.acknowledge('a', 0, 9)).toBe(ErrorCode.NONE);
    expect(queue.share.progress).toMatchObject({ startOffset: 15, nextOffset: 15, unfinished: 0 });
    expect(queue.take('a', 1)).toBe('15-19*1');
  });
});

describe('records that were delivered often', () => {
  it('are delivered in smaller groups, and alone at their last attempt', async () => {
    const queue = await TestQueue.with([100, 10], { deliveriesMax: 6 });
    const taken: string[] = [];
    for (let attempt = 1; attempt <= 8; attempt++) {
      taken.push(queue.take('a', 100));
      await queue.share.release('a');
    }
    expect(taken).toEqual(['0-99*1', '0-99*2', '0-99*3', '0-49*4', '0-24*5', '0*6', '1*6', '2*6']);
  });

  it('are not delivered together with others', async () => {
    const queue = await TestQueue.with([10, 10], { deliveriesMax: 4 });
    for (let attempt = 1; attempt <= 2; attempt++) {
      queue.take('a', 10);
      await queue.share.release('a');
    }
    expect(queue.take('a')).toBe('0-4*3');
    expect(queue.take('b')).toBe('5-9*3');
    expect(queue.take('c')).toBe('10-19*1');
  });
});

describe('the state of a share partition', () => {
  it('is stored before an acknowledgement is answered, and many share a write', async () => {
    const queue = await TestQueue.with(Array(5).fill(10));
    for (const member of ['a', 'b', 'c', 'd', 'e']) queue.take(member, 10);
    const before = queue.persister.writes.length;
    queue.persister.holdsWrites = true;
    const answers: string[] = [];
    for (const [n, member] of ['a', 'b', 'c', 'd', 'e'].entries())
      void queue.acknowledge(member, n * 10, n * 10 + 9).then(() => answers.push(member));
    await queue.clock.settle();
    expect([answers, queue.persister.heldWrites]).toEqual([[], 1]);
    queue.persister.settle();
    await queue.clock.settle();
    expect([answers, queue.persister.heldWrites]).toEqual([['a'], 1]);
    queue.persister.settle();
    await queue.clock.settle();
    expect(answers).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(queue.persister.writes.slice(before).map((it) => it.startOffset)).toEqual([10, 50]);
  });

  it('does not change if a write fails: the member has its records again', async () => {
    const queue = await TestQueue.with([10, 10]);
    queue.take('a', 10);
    queue.take('b', 10);
    queue.persister.holdsWrites = true;
    const outcome = queue.acknowledge('a', 0, 9);
    await queue.clock.settle();
    queue.persister.settle('lost');
    expect(await outcome).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    expect(queue.share.progress!.startOffset).toBe(0);
    // The write may have been stored, so the next one repeats the present state.
    queue.persister.holdsWrites = false;
    expect(await queue.acknowledge('b', 10, 19)).toBe(ErrorCode.NONE);
    await queue.fail();
    expect(queue.take('c')).toBe('0-9*1');
  });

  it('is stored later if nobody waits for it', async () => {
    const queue = await TestQueue.with([10]);
    queue.take('a');
    queue.persister.holdsWrites = true;
    await queue.clock.advance(LOCK_MS);
    queue.persister.settle('refused');
    await queue.clock.settle();
    expect(queue.persister.heldWrites).toBe(0);
    await queue.clock.advance(1000);
    expect(queue.persister.heldWrites).toBe(1);
    queue.persister.settle();
    await queue.clock.settle();
    expect(queue.share.isIdle).toBe(true);
  });

  it('frees records whose lock has ended when their acknowledgement cannot be stored', async () => {
    const queue = await TestQueue.with([10]);
    queue.take('a');
    queue.persister.holdsWrites = true;
    const outcome = queue.acknowledge('a', 0, 9);
    await queue.clock.advance(LOCK_MS);
    expect(queue.take('b')).toBe('');
    queue.persister.settle('refused');
    expect(await outcome).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    expect(queue.take('b')).toBe('0-9*2');
  });

  it('continues with a new leader', async () => {
    const queue = await TestQueue.with(Array(4).fill(10));
    for (const member of ['a', 'b', 'c', 'd']) queue.take(member, 10);
    await queue.acknowledge('b', 10, 19);
    await queue.acknowledge('d', 30, 34, RELEASE);
    const previous = queue.share;
    await queue.fail();
    expect(queue.share.progress).toMatchObject({ startOffset: 0, nextOffset: 35, unfinished: 25 });
    expect(queue.take('e')).toBe('0-9*1 20-29*1 30-34*2 35-39*1');
    // The previous leader notices it with its next write.
    const late = previous.acknowledge('a', [
      { firstOffset: 0, lastOffset: 9, acknowledgeTypes: [ACCEPT] },
    ]);
    expect(await late).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    expect(previous.phase).toBe('fenced');
  });

  it('begins where the settings of the group say, also with the next leader', async () => {
    const queue = new TestQueue();
    queue.append(10);
    queue.initialOffset = 10;
    await queue.clock.settle();
    queue.append(10);
    queue.initialOffset = 20;
    await queue.fail();
    expect(queue.take('a')).toBe('10-19*1');
  });

  it('does not contain records that the log has lost', async () => {
    const queue = await TestQueue.with([10, 10]);
    queue.take('a', 10);
    queue.take('b', 10);
    await queue.acknowledge('b', 10, 19);
    queue.batches.pop();
    await queue.fail();
    queue.append(10);
    expect(queue.take('a')).toBe('0-19*1');
  });
});

describe('the end of a share partition', () => {
  it('is reported to members that wait for a write', async () => {
    const queue = await TestQueue.with([10, 10]);
    queue.take('a');
    queue.persister.holdsWrites = true;
    const first = queue.acknowledge('a', 0, 9);
    const second = queue.acknowledge('a', 10, 19);
    queue.share.fence(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    expect(await second).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    queue.persister.settle();
    expect(await first).toBe(ErrorCode.NONE);
    expect([queue.share.phase, queue.take('a'), queue.clock.pendingTimers]).toEqual([
      'fenced',
      '',
      0,
    ]);
    expect(await queue.acknowledge('a', 0, 9)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  });

  it('follows if the state cannot be read', async () => {
    const queue = new TestQueue();
    queue.persister.read = async () => ({ errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS });
    await queue.fail();
    expect([queue.share.phase, queue.share.errorCode]).toEqual([
      'failed',
      ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ]);
  });
});
