/**
 * Answers the requests with which ZooKeeper clients add, restore and remove watches. A watch notifies a client when a
 * node changes.
 */
import type { Reader } from '@odradek/protocol';
import type { TreeNode } from '@odradek/quorum';
import { RESTORED_WATCHES_MAX } from '../limits.ts';
import { toTree } from '../paths.ts';
import { Code, EventType } from '../wire/codes.ts';
import { readString } from '../wire/jute.ts';
import { addWatch, type Client, type LocalParts, type LocalRequest } from './local-request.ts';
import { WatchKind } from './watches.ts';

/** ZooKeeper's AddWatchMode, by its number. */
const MODES: readonly number[] = [WatchKind.persistent, WatchKind.recursive];

/** ZooKeeper's WatcherType, by its number. */
const TYPES: Readonly<Record<number, number>> = {
  1: WatchKind.children,
  2: WatchKind.data,
  3: WatchKind.data | WatchKind.children | WatchKind.persistent | WatchKind.recursive,
  4: WatchKind.persistent,
  5: WatchKind.recursive,
};

export const addPersistentWatch: LocalRequest = (reader, writer, client, parts) => {
  const path = readString(reader);
  const kind = MODES[reader.int32()];
  if (kind === undefined) return Code.badArguments;
  addWatch(client, path, kind, parts);
  writer.int(Code.ok);
  return Code.ok;
};

const findWatches =
  (removes: boolean): LocalRequest =>
  (reader, _, client, { watches }) => {
    const path = readString(reader);
    const kinds = TYPES[reader.int32()];
    if (kinds === undefined) return Code.badArguments;
    if ((watches.kindsOf(client, path) & kinds) === 0) return Code.noWatcher;
    if (removes) watches.remove(client, path, kinds);
    return Code.ok;
  };

export const checkWatches = /*@__PURE__*/ findWatches(false);
export const removeWatches = /*@__PURE__*/ findWatches(true);

/**
 * A client sends its watches again when it has reconnected, with the last zxid that it has seen. If a node has changed
 * since then, the client gets the event at once.
 */
export function restoreWatches(
  reader: Reader,
  hasPersistent: boolean,
  client: Client,
  parts: LocalParts,
): void {
  const seenZxid = reader.int64();
  let total = 0;
  const restore = (
    kind: number,
    missed: (node: TreeNode | undefined) => EventType | undefined,
  ): void => {
    if (client.isEnding) return;
    const count = reader.int32();
    total += Math.max(0, count);
    if (total > RESTORED_WATCHES_MAX && count <= reader.bytesLeft)
      return client.refuse(
        `it restores more than ${RESTORED_WATCHES_MAX} watches with one request`,
      );
    for (let left = count; left > 0; left--) {
      const path = readString(reader);
      const node = parts.quorum.tree.get(toTree(path));
      const event = missed(node);
      if (event === undefined) addWatch(client, path, kind, parts);
      // The client may not have logged in again yet. It knows the path already, so the node's ACL is not checked.
      else client.sendEvent({ type: event, path, node: undefined, zxid: -1 });
    }
  };
  restore(WatchKind.data, (node) => {
    if (node === undefined) return EventType.deleted;
    return node.modifiedAt > seenZxid ? EventType.dataChanged : undefined;
  });
  restore(WatchKind.data, (node) => (node === undefined ? undefined : EventType.created));
  restore(WatchKind.children, (node) => {
    if (node === undefined) return EventType.deleted;
    return node.childrenChangedAt > seenZxid ? EventType.childrenChanged : undefined;
  });
  if (hasPersistent) for (const kind of MODES) restore(kind, () => undefined);
}
