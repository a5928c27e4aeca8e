/**
 * Declares the functions that bundled-application.ts implements in a test page. A test calls these functions from
 * outside the page.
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
