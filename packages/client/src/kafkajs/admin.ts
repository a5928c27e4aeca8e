/**
 * Implements KafkaJS's `admin` with the admin functions of Odradek's own client. The functions for ACLs and
 * reassignments reject with KafkaJSNotImplemented.
 */
import { Admin as Administrator } from '../admin/admin.ts';
import { AdminConfigs } from './admin-configs.ts';
import { AdminGroups } from './admin-groups.ts';
import { AdminTopics, offsetsOf } from './admin-topics.ts';
import { adminEvents } from './constants.ts';
import { KafkaJSNotImplemented } from './errors.ts';
import { Emitter } from './events.ts';
import type { KafkaJSHost } from './host.ts';
import type { RetryPlan } from './retry-plan.ts';
import { Session } from './session.ts';
import type { Admin, KafkaConfig, Logger } from './types.ts';

export function createAdmin<B extends Uint8Array>(
  host: KafkaJSHost<B>,
  config: KafkaConfig,
  plan: RetryPlan,
  rootLogger: Logger,
): Admin<B> {
  const logger = rootLogger.namespace('Admin');
  const emitter = new Emitter('admin', adminEvents, host.clock, logger);
  const session = new Session({ host, config, plan, emitter, events: adminEvents });
  const topics = new AdminTopics(session);
  const configs = new AdminConfigs(session);
  const groups = new AdminGroups(session, host.toBuffer, (topic) => offsetsOf(session, topic));
  return {
    connect: async () => void (await session.connect()),
    disconnect: async () => session.disconnect(),
    listTopics: () => topics.list(),
    createTopics: (options) => topics.create(options),
    deleteTopics: (options) => topics.delete(options),
    createPartitions: (options) => topics.createPartitions(options),
    fetchTopicMetadata: (options) => topics.fetchMetadata(options),
    fetchTopicOffsets: (topic) => topics.fetchOffsets(topic),
    fetchTopicOffsetsByTimestamp: (topic, timestamp) =>
      topics.fetchOffsetsByTimestamp(topic, timestamp),
    deleteTopicRecords: (options) => topics.deleteRecords(options),
    describeCluster: () => describeCluster(session),
    describeConfigs: (query) => configs.describe(query),
    alterConfigs: (changes) => configs.alter(changes),
    fetchOffsets: (query) => groups.fetchOffsets(query),
    setOffsets: (offsets) => groups.setOffsets(offsets),
    resetOffsets: ({ groupId, topic, earliest = false }) =>
      groups.resetOffsets(groupId, topic, earliest),
    listGroups: () => groups.list(),
    describeGroups: (groupIds) => groups.describe(groupIds),
    deleteGroups: (groupIds) => groups.delete(groupIds),
    describeAcls: () => notImplemented('describeAcls'),
    deleteAcls: () => notImplemented('deleteAcls'),
    createAcls: () => notImplemented('createAcls'),
    alterPartitionReassignments: () => notImplemented('alterPartitionReassignments'),
    listPartitionReassignments: () => notImplemented('listPartitionReassignments'),
    logger: () => logger,
    on: (eventName: string, listener: (event: never) => unknown) => emitter.on(eventName, listener),
    events: adminEvents,
  };
}

const describeCluster = <B extends Uint8Array>(
  session: Session<B>,
): ReturnType<Admin['describeCluster']> =>
  session.run(async (cluster) => {
    const info = await new Administrator(cluster).describeCluster();
    return {
      brokers: info.brokers.map(({ nodeId, host, port }) => ({ nodeId, host, port })),
      controller: info.controllerId < 0 ? null : info.controllerId,
      clusterId: info.clusterId ?? '',
    };
  });

const notImplemented = (name: string): Promise<never> =>
  Promise.reject(new KafkaJSNotImplemented(`${name} is not implemented by this client`));
