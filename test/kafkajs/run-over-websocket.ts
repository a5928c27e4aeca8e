/**
 * Runs the test application (application.ts) in Node. The application uses the original KafkaJS library and connects to
 * the broker over WebSocket.
 */
import { webSocketSocketFactory } from '@odradek/node/kafkajs-socket';
import { runOrderBook } from './application.ts';

const [, , broker = '', topic = ''] = process.argv;
const socketFactory = webSocketSocketFactory();
const outcome = await runOrderBook({ brokers: [broker], socketFactory }, topic);
process.stdout.write(JSON.stringify(outcome));
