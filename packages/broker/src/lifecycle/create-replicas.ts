/**
 * Creates the replica manager of a broker. In a cluster, the replica manager also copies records from other brokers.
 */
import type { Controller } from '../controller/controller.ts';
import type { BrokerState } from './broker-state.ts';
import { openLog } from './open-log.ts';
import { ReplicaManager, type ReplicaManagerOptions } from '../replicas/replica-manager.ts';
import type { ControllerApi } from '../controller/controller-api.ts';

export const createReplicas = (
  broker: BrokerState,
  controller: Controller,
  controllerApi: ControllerApi,
  onRoleChange: ReplicaManagerOptions['onRoleChange'],
): ReplicaManager => {
  const { options, nodeId, image, settings, cluster, logger } = broker;
  const { clock, random, volume, crc32c } = options;
  return new ReplicaManager({
    ...(cluster === undefined
      ? {
          beginEpochs: (partitions) =>
            controller.beginEpochs(partitions.map((it) => ({ ...it, atLeast: 0 }))),
        }
      : { replication: () => cluster.replication }),
    nodeId,
    volume,
    clock,
    random,
    crc32c,
    logger,
    image,
    settings,
    openLog: (log) => openLog(broker, log),
    onRoleChange,
    onDeleted: ({ topicId }) => {
      void controllerApi.completeDeletion(nodeId, topicId).then((it) => {
        if (!it.ok)
          logger.warn('a completed deletion could not be recorded; the next start records it', {
            topicId,
          });
      });
    },
  });
};
