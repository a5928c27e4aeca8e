/**
 * Declares the functions that tests can call in a test page (bundled-application.ts). That page loads the client from
 * its built bundle instead of from the source files.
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
