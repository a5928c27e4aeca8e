/** Creates the parts of a broker: replicas, coordinators, client connections, and the services that handlers use. */
import type { QuorumMember } from '@odradek/quorum';
import type { LiveActors } from '../actors/live-actor.ts';
import { Connections } from '../connection/connections.ts';
import { serveBy } from '../connection/serve-request.ts';
import { followLeadership } from '../replicas/coordinator-log.ts';
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../replicas/internal-topics.ts';
import type { BrokerParts, BrokerState } from './broker-state.ts';
import type { BrokerServices } from '../services.ts';
import { createController } from './create-controller.ts';
import { createCoordinators } from './create-coordinators.ts';
import { createReplicas } from './create-replicas.ts';
import { createServices } from './create-services.ts';

/** `ownActors` are the state machines that do not belong to one of these parts. */
export const createParts = (
  broker: BrokerState,
  quorum: QuorumMember,
  ownActors: LiveActors,
): BrokerParts => {
  const { settings, logger } = broker;
  const controller = createController(broker, quorum);
  const controllerApi = broker.cluster?.routedController ?? controller;
  const replicas = createReplicas(broker, controller, controllerApi, (topic, _, replica) => {
    const { broker: config } = settings;
    if (topic === OFFSETS_TOPIC)
      followLeadership(groups, replica, config['offsets.load.buffer.size'], logger);
    if (topic === TRANSACTIONS_TOPIC) {
      const bufferBytes = config['transaction.state.log.load.buffer.size'];
      followLeadership(transactions, replica, bufferBytes, logger);
    }
    if (topic === SHARE_STATE_TOPIC) {
      const bufferBytes = config['share.coordinator.load.buffer.size'];
      followLeadership(shareStates, replica, bufferBytes, logger);
    }
  });
  const coordinators = createCoordinators(
    broker,
    replicas,
    controllerApi,
    () => services.internalTopics,
  );
  const { groups, transactions, shareStates } = coordinators;
  const services: BrokerServices = createServices(broker, {
    quorum,
    controller,
    controllerApi,
    replicas,
    coordinators,
    ownActors,
  });
  const connections = new Connections({
    broker: services,
    serve: serveBy(services),
    metrics: broker.requestMetrics,
    clock: broker.options.clock,
    logger,
  });
  return { replicas, groups, transactions, services, connections };
};
