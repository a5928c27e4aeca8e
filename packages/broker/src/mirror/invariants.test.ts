/** Breaks each rule that a mirror asserts. The status must name the rule, copying must end, and the records must stay. */
import { ErrorCode, leaderEpoch, nodeId, offset } from '@odradek/protocol';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { MirrorWorld, servicesOf } from '../testing/mirror-world.ts';
import { Admission } from './admission.ts';
import { Restarts } from './restarts.ts';
import { SourceLink } from './source-link.ts';
import type { PartitionAnswer } from './source-reader.ts';

vi.setConfig({ testTimeout: 60_000 });
afterEach(() => void vi.restoreAllMocks());

const copied = async (): Promise<MirrorWorld> => {
  const world = await MirrorWorld.start();
  await world.createTopic('list');
  await world.write('list', 'a=1', 'b=1');
  world.follow();
  await world.untilCurrent('list');
  return world;
};

/** The fault is gone by the time of the last write, so only the assertion can hold that record back. */
const expectStopped = async (world: MirrorWorld, rule: string): Promise<void> => {
  const status = () => world.mirror.getSnapshot().topics.find(({ topic }) => topic === 'list');
  await world.until(() => status()?.state === 'refused');
  vi.restoreAllMocks();
  await world.write('list', 'c=1');
  await world.pass(12_000);
  const reason = expect.stringContaining(`invariant broken: ${rule}`);
  expect(status()).toEqual({ topic: 'list', state: 'refused', reason });
  expect(await world.records(world.device, 'list')).toEqual(['a=1', 'b=1']);
};

describe('a mirror stops and keeps its records', () => {
  it('if it would fetch as a replica', async () => {
    const world = await copied();
    const { fetch } = SourceLink.prototype;
    vi.spyOn(SourceLink.prototype, 'fetch').mockImplementation(function (this: SourceLink, it) {
      return fetch.call(this, { ...it, replicaId: nodeId(2) });
    });
    await expectStopped(world, 'the mirror fetches as a replica');
  });

  it('if it would be cut without a comparison', async () => {
    const world = await copied();
    const divergingEpoch = { epoch: leaderEpoch(0), endOffset: offset(1) };
    admitInstead(world, { errorCode: ErrorCode.NONE, divergingEpoch });
    await expectStopped(world, 'the mirror is cut at offset 1 without a comparison');
  });

  it('if it would be emptied although the source has its next records', async () => {
    const world = await copied();
    const truncation = { kind: 'reset', startOffset: offset(0) } as const;
    const replica = servicesOf(world.device).replicas.get('list', 0)!;
    vi.spyOn(replica, 'appendFetched').mockReturnValue({ status: 'beginsBefore', truncation });
    admitInstead(world, { errorCode: ErrorCode.NONE });
    await expectStopped(world, 'the mirror is emptied, but the source begins at offset 0');
  });

  it('if a topic that has been promoted would be replaced', async () => {
    const world = await copied();
    const { topics } = world.device.broker.image;
    const old = topics.get('list')!;
    const { mirrorOf: _, ...promoted } = old;
    const get = topics.get.bind(topics);
    vi.spyOn(Restarts.prototype, 'due').mockImplementationOnce((topic) => {
      vi.spyOn(topics, 'get').mockImplementation((name) => (name === topic ? promoted : get(name)));
      return { kind: 'topicRecreated', topic };
    });
    await expectStopped(world, 'topic "list" is deleted, but it is no mirror and has records');
  });
});

/** The next response that reaches the fetcher has this answer for the partition. */
function admitInstead(world: MirrorWorld, fields: Partial<PartitionAnswer>): void {
  const { topicId } = world.server.broker.image.topics.get('list')!;
  const divergingEpoch = { epoch: -1, endOffset: -1 };
  const answer = { partitionIndex: 0, records: null, divergingEpoch, ...fields } as PartitionAnswer;
  vi.spyOn(Admission.prototype, 'admit').mockImplementationOnce(async (response) => ({
    ...response,
    responses: [{ topic: 'list', topicId, partitions: [answer] }],
  }));
}
