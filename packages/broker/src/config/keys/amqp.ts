/** The broker's settings for serving AMQP 1.0 and AMQP 0-9-1. Apache Kafka does not have these settings. */
import { between, int, string } from '../key.ts';

export const amqpKeys = {
  'amqp.port': int(null, {
    valid: between(0, 65_535),
    doc: 'Port for clients of AMQP 1.0 and AMQP 0-9-1, usually 5672. Port 0 selects a free port. If this key is set, WebSocket listeners also serve AMQP at /amqp. In a cluster, set it on all brokers.',
  }),
  'amqp.listener.name': string(null, {
    doc: 'The TCP listener whose host, TLS and SASL settings also apply to amqp.port. The default is the first TCP listener.',
  }),
} as const;
