/**
 * Tests how the controller places replicas when one of the cluster's brokers runs in a browser tab. A tab cannot accept
 * connections, so this broker has no listeners. The controller gives it a replica only if a request explicitly asks for
 * that placement.
 */
import { ErrorCode, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../testing/test-broker.ts';
import { applyOps, imageOf } from '../../../testing/image-of.ts';
import { decideCreateTopic, type TopicDefaults } from '../../../controller/create-topics.ts';

const DEFAULTS: TopicDefaults = {
  numPartitions: 6,
  replicationFactor: 2,
  partitionsPerBrokerMax: 100,
  partitionsLimit: 'odradek.max.partitions',
  configProblem: () => null,
  partitionsUnderWay: 0,
};

/** Creates a topic in a cluster of three brokers. Broker 1 runs in a browser tab. */
const create = (replicationFactor: number, brokerIds?: readonly number[]) => {
  const image = imageOf([], [{ id: 1, listeners: [] }, { id: 2 }, { id: 3 }]);
  const request = {
    name: 'notes',
    numPartitions: -1,
    replicationFactor,
    assignments: brokerIds === undefined ? [] : [{ partitionIndex: 0, brokerIds }],
    configs: [],
  };
  const topicId = 'f'.repeat(32) as Uuid;
  const decision = decideCreateTopic(request, image, DEFAULTS, topicId, seededRandom(1));
  if (!decision.ok) return decision.errorCode;
  applyOps(image, decision.value.ops);
  return image.topics.get('notes')!.partitions;
};

describe('a broker without listeners', () => {
  it('gets no replicas automatically', () => {
    expect(create(3)).toBe(ErrorCode.INVALID_REPLICATION_FACTOR);
    const partitions = create(2);
    if (typeof partitions === 'number') throw new Error(`refused with ${partitions}`);
    expect(partitions).toHaveLength(6);
    for (const { replicas } of partitions) expect(replicas.toSorted()).toEqual([2, 3]);
  });

  it('gets the replicas that a request assigns to it, and leads only if there is no other replica', () => {
    expect(create(-1, [1, 3, 2])).toMatchObject([{ isr: [1, 3, 2], leader: 3 }]);
    expect(create(-1, [1])).toMatchObject([{ isr: [1], leader: 1 }]);
  });
});
