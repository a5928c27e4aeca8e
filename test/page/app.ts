/** Declares the functions that tests can call in a test page (application.ts). The page sends and reads records. */
import type { CompressionName, Endpoint } from '@odradek/ports';

export interface App {
  /** Sends a record to a new topic and reads it in a consumer group. If there is an error, returns it as plain data. */
  sendAndRead(
    bootstrap: Endpoint,
    topic: string,
    value: unknown,
    compression?: CompressionName,
  ): Promise<unknown>;
  /** Creates a topic and collects its records in `seen`. */
  follow(bootstrap: Endpoint, topic: string): Promise<void>;
  send(topic: string, value: unknown): Promise<void>;
  seen(): readonly unknown[];
}
