/**
 * Lets processes join a group and find out who its other members are. These groups are unrelated to consumer groups:
 * they are stored in the coordination tree, Odradek's counterpart of ZooKeeper's tree of znodes. Each member creates a
 * node that is named after the member. The node is ephemeral, so it is deleted when the member's session ends.
 */
import { asyncDispose } from '@odradek/ports';
import { OutcomeUnknown } from '../tree-errors.ts';
import { childPath } from '../tree-path.ts';
import type { TreeState } from '../tree-types.ts';
import { ensurePath, removeOwn, type TreeClient, type TreeReader } from './tree-client.ts';

/** A member of a group. */
export interface Member {
  readonly name: string;
  readonly value: Uint8Array;
}

/** This process's membership in a group. Leaving the scope of `await using` ends it. */
export interface JoinedGroup extends AsyncDisposable {
  readonly name: string;
  /**
   * Whether this process is still a member: false after `leave`, or once the session has ended. Reading this property
   * sends no request. The client uses its own clock to tell whether the session has timed out.
   */
  readonly isMember: boolean;
  /** Changes the value that the other members see. */
  update(value: Uint8Array | string): Promise<void>;
  /** Ends the membership. Further calls have no effect. */
  leave(): Promise<void>;
}

export interface JoinOptions {
  /** Must be unique in the group, and must not contain `/`. */
  readonly name: string;
  /** A value that the other members see. */
  readonly value?: Uint8Array | string;
}

/**
 * Rejects with TreeRefused `nodeExists` if the name is in use by another process, or by an older session of this
 * process.
 */
export async function joinGroup(
  tree: TreeClient,
  path: string,
  { name, value = '' }: JoinOptions,
): Promise<JoinedGroup> {
  await ensurePath(tree, path);
  const node = childPath(path, name);
  try {
    await tree.write([{ op: 'create', path: node, value, ephemeral: true }]);
  } catch (error) {
    if (!(error instanceof OutcomeUnknown)) throw error;
    await tree.sync();
    if ((await tree.get(node))?.ephemeralOwner !== tree.sessionId) throw error;
  }
  let hasLeft = false;
  const leave = async (): Promise<void> => {
    if (hasLeft) return;
    hasLeft = true;
    await removeOwn(tree, node);
  };
  return {
    name,
    get isMember() {
      return !hasLeft && tree.isSessionOpen;
    },
    async update(next) {
      await tree.write([{ op: 'set', path: node, value: next }]);
    },
    leave,
    [asyncDispose]: leave,
  };
}

/** The number of nodes that one request reads. */
const MEMBERS_A_READ = 500;

/** Returns the members, sorted by name. */
export async function membersOf(
  tree: Pick<TreeReader, 'children'> & {
    getAll(paths: readonly string[]): Promise<TreeState>;
  },
  path: string,
): Promise<readonly Member[]> {
  const names = (await tree.children(path)) ?? [];
  const members: Member[] = [];
  for (let at = 0; at < names.length; at += MEMBERS_A_READ) {
    const some = names.slice(at, at + MEMBERS_A_READ);
    const { nodes } = await tree.getAll(some.map((name) => childPath(path, name)));
    for (const name of some) {
      const node = nodes.get(childPath(path, name));
      if (node !== undefined) members.push({ name, value: node.value });
    }
  }
  return members;
}
