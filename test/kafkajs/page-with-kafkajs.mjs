/**
 * Runs the test application (application.ts) in a page, with the unmodified KafkaJS over WebSocket. This file is
 * JavaScript, because KafkaJS's type declarations depend on Node's types, and code for a page cannot use Node's types.
 */
import { webSocketSocketFactory } from '@odradek/web/kafkajs-socket';
import { runOrderBook } from './application.ts';

const socketFactory = webSocketSocketFactory();

globalThis.runOrderBook = (broker, topic) =>
  runOrderBook({ brokers: [broker], socketFactory, connectionTimeout: 10_000 }, topic);
