/**
 * Declares the interfaces and helper functions through which the coordination recipes (locks, elections, memberships
 * and counters) access their state. That state is kept in Odradek's coordination tree, which works like ZooKeeper's
 * tree of znodes.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { abandoned } from '../../errors/retry.ts';
import { OutcomeUnknown, SessionLost, TreeRefused } from '../tree-errors.ts';
import { parentOf, ROOT } from '../tree-path.ts';
import type { TreeNode, TreeOp, TreeWatch, Written } from '../tree-types.ts';

/**
 * Reads the tree. A read sees all earlier writes of this client. It never sees an older state than the read before it.
 */
export interface TreeReader {
  get(path: string): Promise<TreeNode | undefined>;
  /** Returns sorted names, or undefined if there is no such node. */
  children(path: string): Promise<readonly string[] | undefined>;
  /** After the promise has resolved, reads are no older than this call. */
  sync(): Promise<void>;
  /**
   * Calls `changed` after each change that matches the watch and is newer than what this client has read. Calls
   * `failed` once if the watch cannot continue. Returns a function that ends the watch.
   */
  watch(watch: TreeWatch, changed: () => void, failed: (error: Error) => void): () => void;
}

export interface TreeWriter extends TreeReader {
  /**
   * Resolves when the operations are committed. Rejects with TreeRefused, or with OutcomeUnknown if it is not known
   * whether the operations were carried out.
   */
  write(ops: readonly TreeOp[]): Promise<Written>;
}

/** Belongs to a session, so it can also create ephemeral nodes. */
export interface TreeClient extends TreeWriter {
  readonly sessionId: number;
  /** Whether the session is open, by this host's clock at the time of the call. */
  readonly isSessionOpen: boolean;
  /** Calls `ended` once when the session has ended. Returns a function that removes the callback. */
  onEnd(ended: (error: Error) => void): () => void;
  /** Returns a part of a name that no other client uses. */
  uniqueName(): string;
}

/** How many attempts a write gets while its results are lost. */
export const ATTEMPTS_MAX = 10;

/** Creates the node and all nodes above it that do not exist. */
export async function ensurePath(tree: TreeWriter, path: string): Promise<void> {
  if (path === ROOT || (await tree.get(path)) !== undefined) return;
  await ensurePath(tree, parentOf(path));
  for (let attempt = 1; ; attempt++) {
    try {
      await tree.write([{ op: 'create', path }]);
      return;
    } catch (error) {
      if (isRefusal(error, 'nodeExists')) return;
      // A second attempt to create the node is harmless.
      if (!(error instanceof OutcomeUnknown) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/**
 * Deletes an ephemeral node of this session, and returns when it is certainly deleted. The end of the session deletes
 * it in any case.
 */
export async function removeOwn(tree: TreeClient, path: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await tree.write([{ op: 'delete', path }]);
      return;
    } catch (error) {
      if (isRefusal(error, 'noNode', 'sessionExpired') || error instanceof SessionLost) return;
      if (!(error instanceof OutcomeUnknown) || attempt === ATTEMPTS_MAX) throw error;
    }
    // If the node is deleted, another client may have created a node of the same name since.
    await tree.sync();
    if ((await tree.get(path))?.ephemeralOwner !== tree.sessionId) return;
  }
}

export const isRefusal = (error: unknown, ...codes: readonly TreeRefused['code'][]): boolean =>
  error instanceof TreeRefused && codes.includes(error.code);

/**
 * Resolves when `condition` resolves with a value. It calls `condition` at once and after each change. Rejects when the
 * session ends, or at the signal.
 */
export function when<T>(
  tree: TreeClient,
  watch: TreeWatch,
  condition: () => Promise<T | undefined>,
  signal?: AbortSignalLike,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const undo: (() => void)[] = [];
    let isDone = false;
    const done = (settle: () => void): void => {
      if (isDone) return;
      isDone = true;
      for (const one of undo) one();
      settle();
    };
    const fail = (error: Error): void => done(() => reject(error));
    const look = (): void => {
      condition().then((found) => {
        if (found !== undefined) done(() => resolve(found));
      }, fail);
    };
    undo.push(tree.watch(watch, look, fail), tree.onEnd(fail));
    if (signal !== undefined) {
      const aborted = (): void => fail(abandoned(signal));
      if (signal.aborted) return aborted();
      signal.addEventListener('abort', aborted);
      undo.push(() => signal.removeEventListener('abort', aborted));
    }
    look();
  });
}
