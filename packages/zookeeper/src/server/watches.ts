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
import { WATCHES_MAX, WATCH_BYTES } from '../limits.ts';
import type { ZooKeeperSettings } from '../options.ts';
import { toClient, toTree } from '../paths.ts';
import { EventType } from '../wire/codes.ts';

/** Bits, because a client can watch a path in several ways. `data` and `children` end with their first event. */
export const WatchKind = { data: 1, children: 2, persistent: 4, recursive: 8 } as const;

export interface Watcher {
  readonly sessionId: number;
  /** All watchers of a change get the same object. */
  notify(event: WatchEvent): void;
  /** Ends the connection, which removes its watches. */
  evict(reason: string): void;
}

export interface WatchEvent {
  readonly type: EventType;
  readonly path: string;
  /** The node whose ACL decides whether the client may learn of the event. */
  readonly node: TreeNode | undefined;
  readonly zxid: number;
}

const ONE_TIME = WatchKind.data | WatchKind.children;
const ON_NODE = WatchKind.data | WatchKind.persistent | WatchKind.recursive;
const ON_CHILDREN = WatchKind.children | WatchKind.persistent;
const REMEDY = '. Use fewer watches, or give the broker a larger heap (--max-old-space-size)';

/** A character needs up to two bytes. */
const bytesOf = (path: string): number => WATCH_BYTES + 2 * path.length;

export class Watches {
  readonly #tree: ReadonlyTree;
  /** The kinds of each watcher's watches, by path. */
  readonly #byPath = new Map<string, Map<Watcher, number>>();
  readonly #byWatcher = new Map<Watcher, Set<string>>();
  readonly #bytesMax: ZooKeeperSettings['watchBytesMax'];
  readonly #bytesByWatcher = new Map<Watcher, number>();
  #bytes = 0;
  #count = 0;
  #recursiveCount = 0;

  constructor(tree: ReadonlyTree, bytesMax: ZooKeeperSettings['watchBytesMax']) {
    this.#bytesMax = bytesMax;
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

  /** Returns the reason if there is no room for the watch. */
  add(watcher: Watcher, path: string, kind: number): string | undefined {
    // No node can have such a path, so the watch would never have an event.
    if (path.length > TREE_LIMITS.pathLengthMax) return undefined;
    const before = this.kindsOf(watcher, path);
    const refusal = before === 0 ? this.#makeRoom(watcher, bytesOf(path)) : undefined;
    if (refusal === undefined) this.#set(watcher, path, before | kind);
    return refusal;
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

  /** If the server is full, the client with the most watches has to go. So it cannot lock out the others. */
  #makeRoom(watcher: Watcher, bytes: number): string | undefined {
    const { connection, server } = this.#bytesMax;
    const ownBytes = (this.#bytesByWatcher.get(watcher) ?? 0) + bytes;
    if (ownBytes > connection) return `its watches need more than ${connection} bytes${REMEDY}`;
    if (this.#bytes + bytes <= server && this.#count < WATCHES_MAX) return undefined;
    const reason = `all watches need more than ${server} bytes or are more than ${WATCHES_MAX}, and this client has the most${REMEDY}`;
    let [largest, largestBytes] = [watcher, ownBytes];
    for (const [other, otherBytes] of this.#bytesByWatcher)
      if (otherBytes > largestBytes) [largest, largestBytes] = [other, otherBytes];
    if (largest === watcher) return reason;
    largest.evict(reason);
    return undefined;
  }

  /** A watcher gets one event, even if several of its watches match. */
  #trigger(type: EventType, path: string, kinds: number, node: TreeNode, zxid: number): void {
    const notified: Watcher[] = [];
    for (const [watcher, own] of this.#byPath.get(path) ?? []) {
      if ((own & kinds) === 0) continue;
      notified.push(watcher);
      this.#set(watcher, path, own & ~(kinds & ONE_TIME));
    }
    let mayRepeat = false;
    if (this.#recursiveCount > 0 && (kinds & WatchKind.recursive) !== 0) {
      for (let above = path; above !== '/';) {
        above = parentOf(above);
        const watchers = this.#byPath.get(above);
        if (watchers === undefined) continue;
        mayRepeat ||= notified.length > 0;
        watchers.forEach((own, watcher) => {
          if ((own & WatchKind.recursive) !== 0) notified.push(watcher);
        });
      }
    }
    const event: WatchEvent = { type, path, node, zxid };
    // A set for each event would take longer than all the rest.
    for (const watcher of mayRepeat ? new Set(notified) : notified) watcher.notify(event);
  }

  #set(watcher: Watcher, path: string, kinds: number): void {
    const before = this.kindsOf(watcher, path);
    if (kinds === before) return;
    const growth = Math.sign(kinds) - Math.sign(before);
    const ownBytes = (this.#bytesByWatcher.get(watcher) ?? 0) + growth * bytesOf(path);
    if (ownBytes === 0) this.#bytesByWatcher.delete(watcher);
    else this.#bytesByWatcher.set(watcher, ownBytes);
    this.#bytes += growth * bytesOf(path);
    this.#count += growth;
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
