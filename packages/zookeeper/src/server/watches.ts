/**
 * Stores the watches that ZooKeeper clients have set on this server. When a change in the tree of znodes matches a
 * watch, the server notifies the client that set the watch.
 */
import {
  parentOf,
  TREE_LIMITS,
  type ReadonlyTree,
  type TreeChange,
  type TreeNode,
} from '@odradek/quorum';
import { toClient, toTree } from '../paths.ts';
import { EventType } from '../wire/codes.ts';

/** Bits, because a client can watch a path in several ways. `data` and `children` end with their first event. */
export const WatchKind = { data: 1, children: 2, persistent: 4, recursive: 8 } as const;

export interface Watcher {
  readonly sessionId: number;
  /** `node` is the node whose ACL decides whether the client may learn of the event. */
  notify(type: EventType, path: string, node: TreeNode | undefined, zxid: number): void;
}

/** For all clients of a server together. */
const WATCHES_MAX = 2_000_000;
const ONE_TIME = WatchKind.data | WatchKind.children;
const ON_NODE = WatchKind.data | WatchKind.persistent | WatchKind.recursive;
const ON_CHILDREN = WatchKind.children | WatchKind.persistent;

export class Watches {
  readonly #tree: ReadonlyTree;
  /** The kinds of each watcher's watches, by path. */
  readonly #byPath = new Map<string, Map<Watcher, number>>();
  readonly #byWatcher = new Map<Watcher, Set<string>>();
  #count = 0;
  #recursiveCount = 0;

  constructor(tree: ReadonlyTree) {
    this.#tree = tree;
  }

  /** A watcher counts once for each path. */
  get count(): number {
    return this.#count;
  }

  get byPath(): ReadonlyMap<string, ReadonlyMap<Watcher, number>> {
    return this.#byPath;
  }

  get byWatcher(): ReadonlyMap<Watcher, ReadonlySet<string>> {
    return this.#byWatcher;
  }

  kindsOf(watcher: Watcher, path: string): number {
    return this.#byPath.get(path)?.get(watcher) ?? 0;
  }

  /** Returns false if the server has too many watches. */
  add(watcher: Watcher, path: string, kind: number): boolean {
    // No node can have such a path, so the watch would never have an event.
    if (path.length > TREE_LIMITS.pathLengthMax) return true;
    if (this.#count >= WATCHES_MAX) return false;
    this.#set(watcher, path, this.kindsOf(watcher, path) | kind);
    return true;
  }

  remove(watcher: Watcher, path: string, kinds: number): void {
    this.#set(watcher, path, this.kindsOf(watcher, path) & ~kinds);
  }

  removeAll(watcher: Watcher): void {
    for (const path of this.#byWatcher.get(watcher) ?? []) this.#set(watcher, path, 0);
  }

  apply(changes: readonly TreeChange[], zxid: number): void {
    if (this.#count === 0) return;
    for (const change of changes) {
      if (
        change.kind !== 'nodeCreated' &&
        change.kind !== 'nodeChanged' &&
        change.kind !== 'nodeDeleted'
      )
        continue;
      const path = toClient(change.path);
      if (path === undefined) continue;
      if (change.kind === 'nodeChanged') {
        this.#trigger(EventType.dataChanged, path, ON_NODE, change.node, zxid);
        continue;
      }
      if (change.kind === 'nodeCreated')
        this.#trigger(EventType.created, path, ON_NODE, change.node, zxid);
      else this.#trigger(EventType.deleted, path, ON_NODE | ON_CHILDREN, change.node, zxid);
      const parent = parentOf(path);
      // The same batch may have deleted the parent.
      const parentNode = this.#tree.get(toTree(parent)) ?? change.node;
      this.#trigger(EventType.childrenChanged, parent, ON_CHILDREN, parentNode, zxid);
    }
  }

  /** A watcher gets one event, even if several of its watches match. */
  #trigger(type: EventType, path: string, kinds: number, node: TreeNode, zxid: number): void {
    const notified = new Set<Watcher>();
    for (const [watcher, own] of this.#byPath.get(path) ?? []) {
      if ((own & kinds) === 0) continue;
      notified.add(watcher);
      this.#set(watcher, path, own & ~(kinds & ONE_TIME));
    }
    if (this.#recursiveCount > 0 && (kinds & WatchKind.recursive) !== 0) {
      for (let above = path; above !== '/';) {
        above = parentOf(above);
        for (const [watcher, own] of this.#byPath.get(above) ?? [])
          if ((own & WatchKind.recursive) !== 0) notified.add(watcher);
      }
    }
    for (const watcher of notified) watcher.notify(type, path, node, zxid);
  }

  #set(watcher: Watcher, path: string, kinds: number): void {
    const before = this.kindsOf(watcher, path);
    if (kinds === before) return;
    this.#count += Math.sign(kinds) - Math.sign(before);
    this.#recursiveCount +=
      Math.sign(kinds & WatchKind.recursive) - Math.sign(before & WatchKind.recursive);
    const watchers = this.#byPath.get(path) ?? new Map<Watcher, number>();
    const paths = this.#byWatcher.get(watcher) ?? new Set<string>();
    if (kinds === 0) {
      watchers.delete(watcher);
      paths.delete(path);
    } else {
      watchers.set(watcher, kinds);
      paths.add(path);
    }
    if (watchers.size === 0) this.#byPath.delete(path);
    else this.#byPath.set(path, watchers);
    if (paths.size === 0) this.#byWatcher.delete(watcher);
    else this.#byWatcher.set(watcher, paths);
  }
}
