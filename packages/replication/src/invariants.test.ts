/** Breaks each rule that a replica asserts. Its log must fail, and no waiting producer may be acknowledged. */
import { ErrorCode, leaderEpoch, nodeId, offset } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import type { PartitionAssignment } from './assignment.ts';
import { PartitionReplica } from './partition-replica.ts';
import { FakeLog } from './testing/fake-log.ts';

const [ONE, TWO] = [nodeId(1), nodeId(2)];

const ledBy = (leader: typeof ONE, epoch = 5): PartitionAssignment => ({
  replicas: [ONE, TWO],
  isr: [leader],
  leader,
  leaderEpoch: leaderEpoch(epoch),
  partitionEpoch: 0,
});

/** Like the state machine of a replica, this takes the replica offline when its log fails. */
function start(isMirror = false) {
  const log = new FakeLog();
  const replica = new PartitionReplica({
    topic: 'words',
    partition: 0,
    nodeId: ONE,
    settings: { minInsyncReplicas: 1 },
    onReadFailed() {},
    isMirror,
  });
  replica.attach(log.asLog);
  log.onFailed = (error) => replica.goOffline(error.message);
  const answers: ErrorCode[] = [];
  const append = (count: number) =>
    replica.append({ records: new Uint8Array(count), acks: -1, origin: 'client' }, (errorCode) =>
      answers.push(errorCode),
    );
  /** Copies records that the leader has committed. */
  const copy = (count: number) =>
    replica.appendFetched(leaderEpoch(5), log.logEndOffset, {
      records: [new Uint8Array(count)],
      highWatermark: log.logEndOffset + count,
      logStartOffset: 0,
    });
  return { log, replica, answers, append, copy };
}

describe('a replica goes offline', () => {
  it.each([
    [2, 'moves to 2, but the log is flushed only to 0'],
    [3, "moves to 3, beyond the log's end at 2"],
  ])('if it leads, and would commit up to offset %i without a flush', (next, rule) => {
    const { log, replica, answers, append } = start();
    replica.lead(ledBy(ONE));
    append(2);
    replica.leadership!.nextHighWatermark = () => offset(next);
    replica.shrinkIsr();
    expect(log.failure?.message).toContain(rule);
    expect(log.highWatermark).toBe(0);
    expect(answers).toEqual([ErrorCode.KAFKA_STORAGE_ERROR]);
  });

  it('if it is a mirror, and its flush is beyond its end', () => {
    const { log, replica, copy } = start(true);
    replica.follow(ledBy(TWO));
    copy(2);
    log.flushTo(3);
    expect(log.failure?.message).toContain("beyond the log's end");
    expect(log.highWatermark).toBe(0);
  });

  it('if its high watermark has moved back, unless it was truncated', async () => {
    const { log, replica, copy } = start();
    replica.follow(ledBy(TWO));
    copy(4);
    await replica.truncate({ kind: 'cut', endOffset: offset(1) });
    log.setHighWatermark(offset(1));
    copy(2);
    expect([log.highWatermark, log.failure]).toEqual([3, undefined]);
    log.setHighWatermark(offset(2));
    copy(1);
    expect(log.failure?.message).toContain('moves back from 3 to 2');
    expect(replica.role).toBe('offline');
  });

  it.each(['lead', 'follow'] as const)('if it shall %s in an earlier epoch', (role) => {
    const { log, replica } = start();
    replica.follow(ledBy(TWO));
    replica[role](ledBy(role === 'lead' ? ONE : TWO, 4));
    expect(log.failure?.message).toContain('epoch moves back from 5 to 4');
    expect(replica.role).toBe('offline');
  });

  it('if it leads, and shall truncate its log', async () => {
    const { log, replica, answers, append } = start();
    replica.lead(ledBy(ONE));
    append(2);
    await expect(replica.truncate({ kind: 'cut', endOffset: offset(0) })).rejects.toThrow(
      'the leader truncates',
    );
    expect(log.logEndOffset).toBe(2);
    expect(answers).toEqual([ErrorCode.KAFKA_STORAGE_ERROR]);
  });
});
