/**
 * The interface through which tests control a web page that uses the built bundle of the client. bundled-application.ts
 * implements the interface.
 */
import type { Endpoint } from '@odradek/ports';

export interface Outcome {
  readonly read: readonly number[];
  /** The state of the group member after it has read everything. */
  readonly state: unknown;
}

export interface BundledApp {
  /** Sends three records to a new topic and reads them, in a group if `group` is given. */
  sendAndRead(bootstrap: Endpoint, topic: string, group?: string): Promise<Outcome>;
}
