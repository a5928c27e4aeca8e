/**
 * Defines what `odradek/kafkajs`, Odradek's replacement for KafkaJS, needs from the platform (Node.js or the browser).
 * `KafkaJSHost` extends `ClientHost`, the corresponding interface of Odradek's own client.
 */
import type { Dial } from '@odradek/ports';
import type { ClientHost } from '../host.ts';
import type { LogEntry } from './types.ts';

export interface KafkaJSHost<B extends Uint8Array> extends ClientHost {
  /** Returns a dial that uses TLS. `ssl` is true or the object that the application has passed to `Kafka`. */
  readonly dialWithTls: (ssl: object | true) => Dial;
  /** Converts bytes to the type that applications receive. Returns a view, not a copy. */
  readonly toBuffer: (bytes: Uint8Array) => B;
  /** Returns the present time in ISO 8601 format. */
  readonly timestamp: () => string;
  /** Receives log entries if the application sets `logLevel` but no `logCreator`. */
  readonly log: (entry: LogEntry) => void;
}
