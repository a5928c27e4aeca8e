/** UnregisterBroker: removes the registration of a broker that will not start again (KIP-631). */
import {
  ErrorCode,
  nodeId,
  unregisterBrokerRequest,
  unregisterBrokerResponse,
} from '@odradek/protocol';
import { handler } from '../services.ts';

export const unregisterBroker = handler({
  name: 'UnregisterBroker',
  request: unregisterBrokerRequest,
  response: unregisterBrokerResponse,
  versions: [0, 0],
  notes: 'Every broker forwards the request to the controller.',
  async handle(broker, { brokerId }) {
    const controller = broker.clusterController();
    if (controller === undefined)
      return {
        errorCode: ErrorCode.NOT_CONTROLLER,
        errorMessage: 'this broker is not the controller',
      };
    // Kafka removes a running broker, which then registers again. Here some of its partitions would have no leader in
    // the meantime.
    if (broker.image.brokers.get(nodeId(brokerId))?.fenced === false)
      return {
        errorCode: ErrorCode.INVALID_REQUEST,
        errorMessage: `broker ${brokerId} is running: stop it first`,
      };
    const done = await controller.unregister(nodeId(brokerId));
    return done.ok
      ? { errorCode: ErrorCode.NONE, errorMessage: null }
      : { errorCode: done.errorCode, errorMessage: done.message };
  },
});
