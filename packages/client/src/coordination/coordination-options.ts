/** The options of the `Coordination` class, which offers locks, elections and a ZooKeeper-like tree of nodes. */
import type { AbortSignalLike } from '@odradek/ports';
import type { SessionOptions } from './session.ts';
import type { TreeWatch } from './tree-types.ts';
import type { ReadOptions } from './tree-wire.ts';

export type CoordinationOptions = SessionOptions;

export interface WaitingOptions {
  /** Ends the waiting: the call rejects with ClientClosed. A request that was already sent may still take effect. */
  readonly signal?: AbortSignalLike;
}

export interface CreateOptions extends WaitingOptions {
  /**
   * Text is stored as UTF-8. At most 1 MiB.
   *
   * @defaultValue an empty value
   */
  readonly value?: Uint8Array | string;
  /**
   * Binds the node to this client's session: the node is deleted when the session ends. Opens a session if there is
   * none.
   *
   * @defaultValue false
   */
  readonly ephemeral?: boolean;
  /**
   * Appends ten digits to the path. They are larger for each new node of the same parent.
   *
   * @defaultValue false
   */
  readonly sequential?: boolean;
}

export interface VersionOptions extends WaitingOptions {
  /** Changes the node only if it has this version. Otherwise the call rejects with TreeRefused `badVersion`. */
  readonly expectedVersion?: number;
}

export interface WatchOptions extends WaitingOptions {
  /**
   * `node` reports changes of the node itself, `children` reports children that are created or deleted, and `subtree`
   * reports changes of the node and of everything below it.
   *
   * @defaultValue 'node'
   */
  readonly scope?: TreeWatch['scope'];
}

/** A number that several processes add to. */
export interface Counter {
  /**
   * Adds `by` (1 by default) and resolves with the new sum.
   *
   * @throws OutcomeUnknown if it is not known whether the number was added. Read the counter before you add again.
   */
  add(by?: number): Promise<number>;
  /** Resolves with 0 if nothing has been added yet. */
  read(options?: ReadOptions): Promise<number>;
}
