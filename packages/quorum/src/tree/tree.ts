/**
 * Keeps the cluster's metadata in memory, as a tree of nodes with ZooKeeper's data model. `apply` updates the tree with
 * one record from the metadata log. `replaceWith` replaces the tree with a snapshot. Nothing else changes the tree.
 */
import type { Offset } from '@odradek/protocol';
import { invariant, violated } from '../errors.ts';
import type { ReadonlyTree, Session, SessionId, TreeChange, TreeNode, TreeStore } from './node.ts';
import { childPath, nameOf, parentOf, ROOT } from './path.ts';
import type { TreeRecord } from './record.ts';
import { replay, ROOT_NODE } from './replay.ts';

interface Entry {
  node: TreeNode;
  /** Undefined for leaves, which most nodes are. */
  children: Set<string> | undefined;
  /** Created when the children are listed. Dropped when a child is created or deleted. */
  sorted: readonly string[] | undefined;
}

interface OpenSession {
  readonly session: Session;
  readonly ephemerals: Set<string>;
}

const NO_NAMES: readonly string[] = [];

export class Tree implements ReadonlyTree, TreeStore {
  /**
   * All nodes by their full path. A node with children also stores the names of its children, so that they can be
   * listed.
   *
   * Invariants: `childCount` of a node is the number of names stored for it. The parent of every node except the root
   * is in the map.
   */
  #entries = new Map<string, Entry>([
    [ROOT, { node: ROOT_NODE, children: undefined, sorted: undefined }],
  ]);
  #sessions = new Map<SessionId, OpenSession>();

  get nodeCount(): number {
    return this.#entries.size;
  }

  get sessionCount(): number {
    return this.#sessions.size;
  }

  apply(record: TreeRecord, at: Offset, timeMs?: number): TreeChange[] {
    return replay(this, record, at, timeMs);
  }

  /** Replaces the whole content with that of `other`. `other` must not be used afterwards. */
  replaceWith(other: Tree): void {
    this.#entries = other.#entries;
    this.#sessions = other.#sessions;
  }

  get(path: string): TreeNode | undefined {
    return this.#entries.get(path)?.node;
  }

  has(path: string): boolean {
    return this.#entries.has(path);
  }

  children(path: string): readonly string[] | undefined {
    const entry = this.#entries.get(path);
    if (entry === undefined) return undefined;
    if (entry.children === undefined) return NO_NAMES;
    entry.sorted ??= [...entry.children].sort();
    return entry.sorted;
  }

  *descend(path: string): Generator<readonly [path: string, node: TreeNode], void, undefined> {
    const ahead = this.has(path) ? [path] : [];
    for (let at = ahead.pop(); at !== undefined; at = ahead.pop()) {
      const node = this.get(at);
      // The node may have been deleted since the iteration began.
      if (node === undefined) continue;
      yield [at, node];
      const names = this.children(at) ?? NO_NAMES;
      for (let index = names.length - 1; index >= 0; index--)
        ahead.push(childPath(at, names[index]!));
    }
  }

  session(id: SessionId): Session | undefined {
    return this.#sessions.get(id)?.session;
  }

  sessions(): readonly Session[] {
    return [...this.#sessions.values()].map((it) => it.session).sort((a, b) => a.id - b.id);
  }

  ephemeralsOf(id: SessionId): readonly string[] {
    return [...(this.#sessions.get(id)?.ephemerals ?? [])].sort();
  }

  /** Only for `replay` and for reading a snapshot. */
  put(path: string, node: TreeNode): void {
    const entry = this.#entries.get(path);
    if (entry !== undefined) {
      entry.node = node;
      return;
    }
    const parent = this.#entries.get(parentOf(path));
    if (parent === undefined) violated(`${path} is stored without its parent`);
    this.#entries.set(path, { node, children: undefined, sorted: undefined });
    parent.children ??= new Set();
    parent.children.add(nameOf(path));
    parent.sorted = undefined;
    if (node.ephemeralOwner !== null) this.#sessions.get(node.ephemeralOwner)?.ephemerals.add(path);
  }

  remove(path: string): void {
    const entry = this.#entries.get(path);
    if (entry === undefined) violated(`${path} is removed but does not exist`);
    this.#entries.delete(path);
    const parent = this.#entries.get(parentOf(path))!;
    parent.children!.delete(nameOf(path));
    if (parent.children!.size === 0) parent.children = undefined;
    parent.sorted = undefined;
    if (entry.node.ephemeralOwner !== null)
      this.#sessions.get(entry.node.ephemeralOwner)?.ephemerals.delete(path);
  }

  putSession(session: Session): void {
    invariant(!this.#sessions.has(session.id), `session ${session.id} is opened twice`);
    this.#sessions.set(session.id, { session, ephemerals: new Set() });
  }

  removeSession(id: SessionId): void {
    invariant(
      this.#sessions.get(id)?.ephemerals.size === 0,
      `session ${id} is removed before its ephemeral nodes`,
    );
    this.#sessions.delete(id);
  }
}
