/**
 * Gives applications access to the cluster's coordination tree, a ZooKeeper-like store with nodes, watches and
 * sessions. On top of this tree, the client implements locks, leader elections, group membership and counters.
 */
import { asyncDispose, type AbortSignalLike } from '@odradek/ports';
import { checkOptions, rejectBadOptions } from '@odradek/ports/options';
import type { Cluster } from '../cluster/cluster.ts';
import { WAIT_OPTIONS } from '../errors/retry.ts';
import type {
  CoordinationOptions,
  Counter,
  CreateOptions,
  VersionOptions,
  WaitingOptions,
  WatchOptions,
} from './coordination-options.ts';
import { iterate, latest, readAfterEachChange } from './latest.ts';
import {
  CREATE_OPTIONS,
  ELECTION_OPTIONS,
  JOIN_OPTIONS,
  LOCK_OPTIONS,
  OPERATION_OPTIONS,
  READ_OPTIONS,
  SESSION_OPTIONS,
  VERSION_OPTIONS,
  WATCH_OPTIONS,
} from './option-tables.ts';
import { addToCounter, readCounter } from './recipes/counter.ts';
import {
  leaderOf,
  standForElection,
  type ElectedLeader,
  type ElectionOptions,
} from './recipes/leader-election.ts';
import { acquireLock, type HeldLock, type LockOptions } from './recipes/lock.ts';
import {
  joinGroup,
  membersOf,
  type JoinOptions,
  type JoinedGroup,
  type Member,
} from './recipes/membership.ts';
import type { SessionSnapshot } from './session.ts';
import { TreeAccess } from './tree-access.ts';
import type { ReadOptions } from './tree-wire.ts';
import type {
  TreeChange,
  TreeNode,
  TreeOp,
  TreeStat,
  TreeState,
  TreeWatch,
  Written,
} from './tree-types.ts';

export type { CoordinationOptions } from './coordination-options.ts';

/**
 * The most changes that wait for a slow reader of `watch`. Beyond that they become a single change of the kind
 * `unknown`.
 */
const WAITING_CHANGES_MAX = 1_000;

/**
 * Locks, leader elections, group membership and counters. All of them use a tree of nodes, which you can also use
 * directly. Call `bus.coordination()` to get a `Coordination` object. Only Odradek brokers have this tree. With other
 * brokers, the methods reject with UnsupportedApi.
 *
 * A path begins with `/`. Each node has a value, a version and children, as in ZooKeeper. Writes are linearizable. A
 * read never returns an older state than this client has already seen, whichever broker answers. With `fresh: true`, a
 * read also contains all writes that were finished before the call.
 *
 * Methods retry for up to `retry.timeoutMs` of the client (a minute by default) while no broker can answer. But if a
 * write was sent and its response is lost, the write may have taken effect. So the method does not repeat it, and
 * rejects with OutcomeUnknown.
 *
 * @example
 * ```js
 * import { connect } from 'odradek';
 *
 * const bus = await connect({ brokers: '127.0.0.1:9092' });
 * const tree = await bus.coordination();
 * await tree.create('/settings', { value: 'v1' });
 * const { version } = await tree.get('/settings');
 * await tree.set('/settings', 'v2', { expectedVersion: version });
 * await tree.delete('/settings');
 * await bus.close();
 * ```
 */
export class Coordination implements AsyncDisposable {
  readonly #tree: TreeAccess;
  #closing: Promise<void> | undefined;

  constructor(cluster: Cluster, options: CoordinationOptions = {}) {
    checkOptions('Coordination', options, SESSION_OPTIONS);
    this.#tree = new TreeAccess(cluster, options);
  }

  /** Returns the state of the session. The result is the same object until something changes. */
  readonly getSnapshot = (): SessionSnapshot => this.#tree.session.getSnapshot();

  /** Calls `listener` after each change of the session's state. Returns a function that removes the listener. */
  readonly subscribe = (listener: (snapshot: SessionSnapshot) => void): (() => void) =>
    this.#tree.session.subscribe(listener);

  /**
   * Opens this client's session with the cluster now. As in ZooKeeper, heartbeats keep the session alive, and the
   * client's ephemeral nodes and locks last only as long as the session. Without this call, the first ephemeral node,
   * lock, election or membership opens the session.
   */
  async connect(options: WaitingOptions = {}): Promise<SessionSnapshot> {
    checkOptions('coordination.connect', options, WAIT_OPTIONS);
    const { signal } = options;
    await this.#tree.session.open(signal);
    return this.getSnapshot();
  }

  /** Resolves with undefined if there is no such node. */
  get(path: string, options?: ReadOptions): Promise<TreeNode | undefined> {
    return (
      rejectBadOptions('coordination.get', options, READ_OPTIONS) ??
      this.#tree.wire.get(path, options)
    );
  }

  /** Reads several nodes from the same state of the tree. */
  getAll(paths: readonly string[], options?: ReadOptions): Promise<TreeState> {
    return (
      rejectBadOptions('coordination.getAll', options, READ_OPTIONS) ??
      this.#tree.wire.getAll(paths, options)
    );
  }

  /** Whether the node exists. */
  async exists(path: string, options?: ReadOptions): Promise<boolean> {
    checkOptions('coordination.exists', options, READ_OPTIONS);
    return (await this.#tree.wire.stat(path, options)) !== undefined;
  }

  /** Reads a node without its value. Resolves with undefined if there is no such node. */
  stat(path: string, options?: ReadOptions): Promise<TreeStat | undefined> {
    return (
      rejectBadOptions('coordination.stat', options, READ_OPTIONS) ??
      this.#tree.wire.stat(path, options)
    );
  }

  /** Resolves with the sorted names of the children, or with undefined if there is no such node. */
  children(path: string, options?: ReadOptions): Promise<readonly string[] | undefined> {
    return (
      rejectBadOptions('coordination.children', options, READ_OPTIONS) ??
      this.#tree.wire.children(path, options)
    );
  }

  /**
   * Creates a node. Its parent must exist. Resolves with the path of the new node. With the option `sequential`, this
   * is `path` followed by a ten-digit sequence number.
   *
   * @throws TreeRefused with the code `nodeExists` if the node already exists, or `noParent` if its parent does not
   */
  async create(
    path: string,
    options: CreateOptions = {},
  ): Promise<{ readonly path: string; readonly stat: TreeStat }> {
    checkOptions('coordination.create', options, CREATE_OPTIONS);
    const { value = '', ephemeral = false, sequential = false, signal } = options;
    const { results } = await this.#tree.write(
      [{ op: 'create', path, value, ephemeral, sequential }],
      signal,
    );
    const [created] = results;
    return { path: created!.path, stat: created!.stat! };
  }

  /**
   * Replaces the value of a node.
   *
   * @throws TreeRefused with the code `noNode` if the node does not exist, or `badVersion` if its version differs from
   * `expectedVersion`
   */
  async set(
    path: string,
    value: Uint8Array | string,
    options: VersionOptions = {},
  ): Promise<TreeStat> {
    checkOptions('coordination.set', options, VERSION_OPTIONS);
    const { expectedVersion, signal } = options;
    const expected = expectedVersion === undefined ? {} : { expectedVersion };
    const { results } = await this.#tree.write([{ op: 'set', path, value, ...expected }], signal);
    return results[0]!.stat!;
  }

  /**
   * Deletes a node, which must not have children.
   *
   * @throws TreeRefused with the code `noNode` if the node does not exist, `badVersion` if its version differs from
   * `expectedVersion`, or `notEmpty` if it has children
   */
  async delete(path: string, options: VersionOptions = {}): Promise<void> {
    checkOptions('coordination.delete', options, VERSION_OPTIONS);
    const { expectedVersion, signal } = options;
    const expected = expectedVersion === undefined ? {} : { expectedVersion };
    await this.#tree.write([{ op: 'delete', path, ...expected }], signal);
  }

  /**
   * Carries out all operations in one step, or none of them.
   *
   * @throws TreeRefused if an operation is not possible. `opIndex` is its position in the list.
   * @throws OutcomeUnknown if it is not known whether the operations were carried out.
   */
  multi(ops: readonly TreeOp[], options: WaitingOptions = {}): Promise<Written> {
    let rejected = rejectBadOptions('coordination.multi', options, WAIT_OPTIONS);
    for (const op of ops) rejected ??= rejectBadOptions('an operation', op, OPERATION_OPTIONS);
    if (rejected !== undefined) return rejected;
    const { signal } = options;
    return this.#tree.write(ops, signal);
  }

  /** After the promise has resolved, reads contain all writes that were finished before this call. */
  sync(options: WaitingOptions = {}): Promise<void> {
    const rejected = rejectBadOptions('coordination.sync', options, WAIT_OPTIONS);
    if (rejected !== undefined) return rejected;
    const { signal } = options;
    return this.#tree.wire.sync(signal);
  }

  /**
   * Returns an async iterable that yields each change, in order. Watching begins only when your `for await` loop
   * begins, and ends when `signal` is aborted.
   *
   * If you also read the node, begin the loop first. Otherwise you can miss a change between the read and the start of
   * the loop. `observe` does both for you.
   *
   * A change of the kind `unknown` means that changes were missed: read everything again.
   */
  watch(path: string, options: WatchOptions = {}): AsyncIterable<TreeChange> {
    checkOptions('coordination.watch', options, WATCH_OPTIONS);
    const { scope = 'node', signal } = options;
    return iterate<TreeChange>(
      ({ next, fail }) => this.#tree.watch({ path, scope }, next, fail),
      (waiting, change) =>
        waiting.length < WAITING_CHANGES_MAX
          ? [...waiting, change]
          : [{ kind: 'unknown', path, offset: change.offset }],
      signal,
    );
  }

  /**
   * Returns an async iterable that yields the node as it is now, and again after each change. It yields undefined if
   * the node does not exist. A slow `for await` loop can miss intermediate states, but never the latest state. The loop
   * ends when `signal` is aborted.
   */
  observe(path: string, options: WaitingOptions = {}): AsyncIterable<TreeNode | undefined> {
    checkOptions('coordination.observe', options, WAIT_OPTIONS);
    const { signal } = options;
    return this.#latest(() => this.get(path), { path, scope: 'node' }, signal);
  }

  /**
   * Acquires a lock. Callers wait in a queue, and get the lock in the order in which they asked for it. If `signal` is
   * aborted, the call gives up its place in the queue. The path is created if necessary.
   *
   * The lock is held until `release`, or until the session ends because the cluster received no heartbeat for
   * `sessionTimeoutMs`. The returned lock has a fencing token, `fence`: a number that is larger for each new holder. If
   * you send it with writes to another system, this system can reject the writes of a former holder.
   *
   * @throws SessionLost if the session ends while the call waits.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092' });
   * const tree = await bus.coordination();
   * const lock = await tree.lock('/locks/nightly-report');
   * try {
   *   console.log('only one process at a time gets here, with fence', lock.fence);
   * } finally {
   *   await lock.release();
   * }
   * await bus.close();
   * ```
   */
  async lock(path: string, options: LockOptions = {}): Promise<HeldLock> {
    checkOptions('coordination.lock', options, LOCK_OPTIONS);
    return acquireLock(await this.#tree.client(options.signal), path, options);
  }

  /**
   * Takes part in a leader election. Resolves when this candidate is the leader. It remains the leader until `release`,
   * or until its session ends. Then the next candidate takes over. The returned object has a property `lost`, a promise
   * that resolves when the leadership ends.
   *
   * @throws SessionLost if the session ends while the call waits.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092' });
   * const tree = await bus.coordination();
   * const leadership = await tree.elect('/scheduler', { name: 'host-1' });
   * console.log('leader:', (await tree.leader('/scheduler')).name);
   * await leadership.release();
   * await bus.close();
   * ```
   */
  async elect(path: string, options: ElectionOptions): Promise<HeldLock> {
    checkOptions('coordination.elect', options, ELECTION_OPTIONS);
    return standForElection(await this.#tree.client(options.signal), path, options);
  }

  /** Resolves with the present leader of an election, or with undefined if there is none. */
  leader(path: string): Promise<ElectedLeader | undefined> {
    return leaderOf(this.#tree.writer(), path);
  }

  /**
   * Returns an async iterable that yields the current leader of an election, and then each new leader. It yields
   * undefined when there is no leader. The iteration ends when `signal` is aborted.
   */
  leaders(path: string, options: WaitingOptions = {}): AsyncIterable<ElectedLeader | undefined> {
    checkOptions('coordination.leaders', options, WAIT_OPTIONS);
    const { signal } = options;
    const changes = this.#latest(() => this.leader(path), { path, scope: 'subtree' }, signal);
    return distinct(changes, (it) => it?.fence);
  }

  /**
   * Joins a group of processes under a name. The membership lasts until `leave`, or until the session ends.
   *
   * @throws TreeRefused `nodeExists` if the name is in use, for example by the previous run of this process, whose
   * session has not timed out yet.
   *
   * @example
   * ```js
   * import { connect } from 'odradek';
   *
   * const bus = await connect({ brokers: '127.0.0.1:9092' });
   * const tree = await bus.coordination();
   * const membership = await tree.join('/workers', { name: 'worker-1', value: 'idle' });
   * for await (const members of tree.members('/workers')) {
   *   console.log(members.map(({ name }) => name));
   *   break;
   * }
   * await membership.leave();
   * await bus.close();
   * ```
   */
  async join(path: string, options: JoinOptions & WaitingOptions): Promise<JoinedGroup> {
    checkOptions('coordination.join', options, JOIN_OPTIONS);
    return joinGroup(await this.#tree.client(options.signal), path, options);
  }

  /**
   * Returns an async iterable that yields the list of a group's members, sorted by name, and then the new list after
   * each change. The iteration ends when `signal` is aborted.
   */
  members(path: string, options: WaitingOptions = {}): AsyncIterable<readonly Member[]> {
    checkOptions('coordination.members', options, WAIT_OPTIONS);
    const { signal } = options;
    const { wire } = this.#tree;
    const reader = {
      children: (at: string) => wire.children(at),
      getAll: (paths: readonly string[]) => wire.getAll(paths),
    };
    return this.#latest(() => membersOf(reader, path), { path, scope: 'subtree' }, signal);
  }

  /** Returns a counter that several processes can add to. */
  counter(path: string): Counter {
    return {
      add: (by = 1) => addToCounter(this.#tree.writer(), path, by),
      read: (options) => readCounter({ get: (at) => this.get(at, options) }, path),
    };
  }

  /** Ends the session. Its locks are released, and its ephemeral nodes are deleted. `bus.close()` does this as well. */
  close(): Promise<void> {
    return (this.#closing ??= this.#tree.close());
  }

  [asyncDispose](): Promise<void> {
    return this.close();
  }

  #latest<T>(
    look: () => Promise<T>,
    watch: TreeWatch,
    signal: AbortSignalLike | undefined,
  ): AsyncIterable<T> {
    return iterate<T>(
      (source) =>
        readAfterEachChange(
          look,
          (changed, failed) => this.#tree.watch(watch, changed, failed),
          source,
        ),
      latest,
      signal,
    );
  }
}

async function* distinct<T>(
  values: AsyncIterable<T>,
  keyOf: (value: T) => unknown,
): AsyncGenerator<T, void, undefined> {
  let last: { readonly key: unknown } | undefined;
  for await (const value of values) {
    const key = keyOf(value);
    if (last !== undefined && last.key === key) continue;
    last = { key };
    yield value;
  }
}
