import type { AmqpGatewayOptions, RunningAmqpGateway } from './amqp-gateway.ts';

/** Loads the AMQP gateway and starts it. Programs that do not call this function do not load the code for AMQP. */
export const startAmqpGateway = async (options: AmqpGatewayOptions): Promise<RunningAmqpGateway> =>
  (await import('./amqp-gateway.ts')).startAmqpGateway(options);
