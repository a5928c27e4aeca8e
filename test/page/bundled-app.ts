/**
 * Declares the functions that tests can call in a test page (bundled-application.ts). That page uses the built bundle
 * of Odradek's client instead of the client's source files.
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
