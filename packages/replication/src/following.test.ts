/** Tests what a follower does when the start of its leader's log has moved. */
import { leaderEpoch, nodeId, offset } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { PartitionReplica } from './partition-replica.ts';
import { FakeLog } from './testing/fake-log.ts';

const EPOCH = leaderEpoch(2);
const REPLICAS = [nodeId(1), nodeId(2)];

/** Its log has five records of one epoch. */
function follower(epochOfRecords: number, highWatermark: number) {
  const log = new FakeLog();
  log.appendAsFollower(new Uint8Array(5).fill(epochOfRecords));
  log.flushTo(5);
  log.setHighWatermark(offset(highWatermark));
  const stores: (() => void)[] = [];
  const replica = new PartitionReplica({
    topic: 'words',
    partition: 0,
    nodeId: nodeId(1),
    settings: { minInsyncReplicas: 1 },
    onReadFailed() {},
    storeLogStart: () => new Promise((resolve) => stores.push(resolve)),
  });
  replica.attach(log.asLog);
  replica.follow({
    replicas: REPLICAS,
    isr: REPLICAS,
    leader: nodeId(2),
    leaderEpoch: EPOCH,
    partitionEpoch: 0,
  });
  const hear = (logStartOffset: number) =>
    replica.appendFetched(EPOCH, offset(5), { records: [], highWatermark: 5, logStartOffset });
  return { replica, stores, hear };
}

it('confirms a deletion to the leader only when the new start is stored', async () => {
  const { replica, stores, hear } = follower(EPOCH, 5);
  hear(3);
  expect(replica.followerPosition(EPOCH)).toBeUndefined();
  const fetchable = replica.whenFetchable();
  stores[0]!();
  await fetchable;
  expect(replica.followerPosition(EPOCH)).toMatchObject({ logStartOffset: 3 });
  hear(3);
  expect(stores).toHaveLength(1);
});

it('empties a log whose uncommitted records of an earlier epoch the leader has deleted', () => {
  expect(follower(0, 2).hear(5)).toEqual({
    status: 'beginsBefore',
    truncation: { kind: 'reset', startOffset: 5 },
  });
});

it.each([
  ['are committed', 0, 5, 5],
  ['are from this leader', EPOCH, 2, 5],
  ['still exist in the leader', 0, 2, 4],
])('keeps a log whose last records %s', (_, epoch, highWatermark, leaderStart) => {
  expect(follower(epoch, highWatermark).hear(leaderStart).status).toBe('appended');
});
