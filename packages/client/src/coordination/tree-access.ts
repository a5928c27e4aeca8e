/**
 * `TreeAccess` holds a client's connections, watches and session for the coordination tree, Odradek's equivalent of
 * ZooKeeper's tree of nodes. It is used by `Coordination`, the class that applications call, and by the code in
 * recipes/, which implements locks, leader elections, group membership and counters.
 */
import type { AbortSignalLike, Random } from '@odradek/ports';
import type { Cluster } from '../cluster/cluster.ts';
import { ClientClosed } from '../errors/errors.ts';
import type { TreeClient, TreeWriter } from './recipes/tree-client.ts';
import { Session } from './session.ts';
import type { SessionHandle, SessionOptions } from './session.ts';
import { SessionLost } from './tree-errors.ts';
import type { TreeChange, TreeOp, TreeWatch, Written } from './tree-types.ts';
import { TreeWire } from './tree-wire.ts';
import { Watcher } from './watcher.ts';

const NAME_BYTES = 8;

export class TreeAccess {
  readonly wire: TreeWire;
  readonly session: Session;
  readonly #random: Random;
  readonly #watcher: Watcher;
  /** Informs each open watch that the coordination is closed. */
  readonly #onClose = new Set<() => void>();
  #isClosed = false;

  constructor(cluster: Cluster, options: SessionOptions) {
    this.#random = cluster.host.random;
    this.wire = new TreeWire(cluster);
    this.#watcher = new Watcher(cluster.host, this.wire);
    this.session = new Session(cluster, options);
  }

  /** Opens a session first if an operation creates an ephemeral node. */
  async write(ops: readonly TreeOp[], signal?: AbortSignalLike): Promise<Written> {
    this.#throwIfClosed();
    const needsSession = ops.some((it) => it.op === 'create' && it.ephemeral === true);
    const sessionId = needsSession ? (await this.session.open(signal)).id : undefined;
    return this.wire.write(ops, sessionId, signal);
  }

  /** For recipes that need no session. */
  writer(): TreeWriter {
    return {
      get: (path) => this.wire.get(path),
      children: (path) => this.wire.children(path),
      sync: () => this.wire.sync(),
      write: (ops) => this.wire.write(ops),
      watch: (watch, changed, failed) => this.watch(watch, changed, failed),
    };
  }

  /** For recipes that create ephemeral nodes. Opens a session if there is none. */
  async client(signal?: AbortSignalLike): Promise<TreeClient> {
    this.#throwIfClosed();
    return this.#clientOf(await this.session.open(signal));
  }

  /** Returns a function that ends the watch. */
  watch(
    watch: TreeWatch,
    changed: (change: TreeChange) => void,
    failed: (error: Error) => void,
  ): () => void {
    const end = (): void => failed(closed());
    if (this.#isClosed) {
      end();
      return () => {};
    }
    this.#onClose.add(end);
    const unwatch = this.#watcher.add(watch, { changed, failed });
    return () => {
      unwatch();
      this.#onClose.delete(end);
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#watcher.close();
    for (const end of this.#onClose) end();
    this.#onClose.clear();
    await this.session.close();
    this.wire.close();
  }

  #clientOf(session: SessionHandle): TreeClient {
    return {
      ...this.writer(),
      sessionId: session.id,
      get isSessionOpen() {
        return session.isOpen;
      },
      onEnd: (ended) => session.onEnd(ended),
      write: async (ops) => {
        if (!session.isOpen) throw new SessionLost(`session ${session.id} has ended`);
        return this.wire.write(ops, session.id);
      },
      uniqueName: () =>
        [...this.#random.bytes(NAME_BYTES)].map((it) => it.toString(16).padStart(2, '0')).join(''),
    };
  }

  #throwIfClosed(): void {
    if (this.#isClosed) throw closed();
  }
}

const closed = (): ClientClosed => new ClientClosed('the coordination was closed');
