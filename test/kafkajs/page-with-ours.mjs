/**
 * Runs the test application (application.ts) in a page with `odradek/kafkajs`, which is Odradek's replacement for
 * KafkaJS. The application imports `kafkajs`, and the bundler redirects this import to the replacement (bundles.ts).
 */
import { runOrderBook } from './application.ts';

globalThis.runOrderBook = (broker, topic) => runOrderBook({ brokers: [broker] }, topic);
