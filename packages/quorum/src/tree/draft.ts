/**
 * The cluster's metadata is a ZooKeeper-like tree, and a draft is an overlay of uncommitted changes on that tree. Code
 * that reads through the draft sees the changes as if they were committed, while the tree itself is not modified.
 */
import type { Session, SessionId, TreeNode, TreeStore, TreeView } from './node.ts';

/** An object for each change: `release` recognizes entries by their identity. */
interface NodeEntry {
  /** Undefined if the node was removed. */
  readonly node: TreeNode | undefined;
  /** The owner of the ephemeral node, also after the node was removed. */
  readonly owner: SessionId | null;
}

interface SessionEntry {
  readonly session: Session | undefined;
}

/**
 * Drafts have two uses:
 *
 * - A multi-operation contains several changes that take effect together or not at all. They are collected in a draft
 *   of their own, and each change is checked against the tree with the earlier changes. If one change is refused, the
 *   draft is discarded.
 * - The leader of the metadata quorum keeps one draft with all changes that it has accepted but that are not committed.
 *   So the leader can check the next changes without waiting for the disk.
 *
 * `merge` adds the draft of an accepted multi-operation to the leader's draft. When the changes are committed and in
 * the tree, `release` removes them from the leader's draft.
 */
export class Draft implements TreeStore {
  readonly #base: TreeView;
  readonly #nodes = new Map<string, NodeEntry>();
  readonly #sessions = new Map<SessionId, SessionEntry>();
  /** The paths in `#nodes` of each owner. */
  readonly #ephemerals = new Map<SessionId, Set<string>>();
  #nodesAdded = 0;
  #sessionsAdded = 0;

  constructor(base: TreeView) {
    this.#base = base;
  }

  /** Whether the draft contains no changes. */
  get isEmpty(): boolean {
    return this.#nodes.size === 0 && this.#sessions.size === 0 && this.#ephemerals.size === 0;
  }

  get nodeCount(): number {
    return this.#base.nodeCount + this.#nodesAdded;
  }

  get sessionCount(): number {
    return this.#base.sessionCount + this.#sessionsAdded;
  }

  get(path: string): TreeNode | undefined {
    const entry = this.#nodes.get(path);
    return entry === undefined ? this.#base.get(path) : entry.node;
  }

  session(id: SessionId): Session | undefined {
    const entry = this.#sessions.get(id);
    return entry === undefined ? this.#base.session(id) : entry.session;
  }

  ephemeralsOf(id: SessionId): readonly string[] {
    const below = this.#base.ephemeralsOf(id);
    const here = this.#ephemerals.get(id);
    if (here === undefined && this.#nodes.size === 0) return below;
    const paths = new Set(below);
    for (const path of here ?? []) paths.add(path);
    return [...paths].filter((path) => this.get(path)?.ephemeralOwner === id).sort();
  }

  put(path: string, node: TreeNode): void {
    if (this.get(path) === undefined) this.#nodesAdded += 1;
    this.#set(path, { node, owner: node.ephemeralOwner });
  }

  remove(path: string): void {
    this.#nodesAdded -= 1;
    this.#set(path, { node: undefined, owner: this.get(path)!.ephemeralOwner });
  }

  putSession(session: Session): void {
    this.#sessionsAdded += 1;
    this.#sessions.set(session.id, { session });
  }

  removeSession(id: SessionId): void {
    this.#sessionsAdded -= 1;
    this.#sessions.set(id, { session: undefined });
  }

  /** Adds the changes of a draft that was decided on top of this one. */
  merge(upper: Draft): void {
    for (const [path, entry] of upper.#nodes) this.#set(path, entry);
    for (const [id, entry] of upper.#sessions) this.#sessions.set(id, entry);
    this.#nodesAdded += upper.#nodesAdded;
    this.#sessionsAdded += upper.#sessionsAdded;
  }

  /**
   * Removes the changes of a merged draft, after its records were replayed onto the base. If a later multi-operation
   * has changed the same node again, the later change stays in the draft.
   */
  release(merged: Draft): void {
    for (const [path, entry] of merged.#nodes)
      if (this.#nodes.get(path) === entry) this.#unset(path, entry);
    for (const [id, entry] of merged.#sessions)
      if (this.#sessions.get(id) === entry) this.#sessions.delete(id);
    this.#nodesAdded -= merged.#nodesAdded;
    this.#sessionsAdded -= merged.#sessionsAdded;
  }

  #set(path: string, entry: NodeEntry): void {
    const replaced = this.#nodes.get(path);
    if (replaced !== undefined && replaced.owner !== entry.owner)
      this.#disown(path, replaced.owner);
    this.#nodes.set(path, entry);
    if (entry.owner === null) return;
    const owned = this.#ephemerals.get(entry.owner);
    if (owned === undefined) this.#ephemerals.set(entry.owner, new Set([path]));
    else owned.add(path);
  }

  #unset(path: string, entry: NodeEntry): void {
    this.#nodes.delete(path);
    this.#disown(path, entry.owner);
  }

  #disown(path: string, owner: SessionId | null): void {
    if (owner === null) return;
    const owned = this.#ephemerals.get(owner)!;
    owned.delete(path);
    if (owned.size === 0) this.#ephemerals.delete(owner);
  }
}
