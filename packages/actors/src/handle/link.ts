/** How a handle reaches its actor. */
import type { AnyEventObject } from 'xstate';
import type { COMMANDS } from '../records/events.ts';
import type { AskOptions, SendOptions } from './api.ts';

/** What a link knows. It stays the same object until something changes. */
export interface View {
  readonly isReady: boolean;
  /** A `StoredActor` as text, because restoring a snapshot changes its objects. Undefined if there is no actor. */
  readonly record: string | undefined;
  /** This client's events that `record` lacks, to be predicted. */
  readonly pending: readonly AnyEventObject[];
  readonly error: Error | undefined;
}

export const NOT_READY: View = { isReady: false, record: undefined, pending: [], error: undefined };
export const ASK_TIMEOUT_MS = 30_000;

export interface Link {
  readonly view: View;
  /** Keeps `view` up to date until the result is called. A handle has at most one listener at a time. */
  watch(listener: () => void): () => void;
  send(event: AnyEventObject, options: SendOptions): Promise<void>;
  /** Resolves with the record after the event's step. */
  ask(event: AnyEventObject, options: AskOptions & SendOptions): Promise<string | undefined>;
  /** Resolves with the record after the command. */
  command(
    name: keyof typeof COMMANDS,
    options: AskOptions & SendOptions,
  ): Promise<string | undefined>;
  /** For errors that no call can reject with. */
  report(error: unknown): void;
}
