/**
 * Runs application.ts, a test application written for KafkaJS, in a web page. The bundler (bundles.ts) redirects the
 * application's import of `kafkajs` to Odradek's replacement, `odradek/kafkajs`.
 */
import { runOrderBook } from './application.ts';

globalThis.runOrderBook = (broker, topic) => runOrderBook({ brokers: [broker] }, topic);
