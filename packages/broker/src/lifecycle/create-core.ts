/** Creates the core of a broker: its replicas, its client connections, and the services that handlers use. */
import type { QuorumMember } from '@odradek/quorum';
import type { LiveActors } from '../actors/live-actor.ts';
import { Connections } from '../connection/connections.ts';
import { serveBy } from '../connection/serve-request.ts';
import type { BrokerCore, BrokerState } from './broker-state.ts';
import { createController } from './create-controller.ts';
import { createReplicas } from './create-replicas.ts';
import { createServices } from './create-services.ts';

/** `ownActors` are the state machines that the caller has. */
export const createCore = (
  broker: BrokerState,
  quorum: QuorumMember,
  ownActors: LiveActors,
): BrokerCore => {
  const controller = createController(broker, quorum);
  const controllerApi = broker.cluster?.routedController ?? controller;
  const replicas = createReplicas(
    broker,
    controller,
    controllerApi,
    (_topic, _partition, replica) => broker.parts.roleChanged(replica),
  );
  const services = createServices(broker, {
    quorum,
    controller,
    controllerApi,
    replicas,
    ownActors,
  });
  broker.parts.begin(services);
  const connections = new Connections({
    broker: services,
    serve: serveBy(services),
    metrics: broker.requestMetrics,
    clock: broker.options.clock,
    logger: broker.logger,
  });
  return { replicas, services, connections };
};
