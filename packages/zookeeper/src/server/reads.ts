/** Answers the ZooKeeper requests that read nodes of the tree (znodes). */
import { utf8Encode } from '@odradek/protocol';
import { NodePermission, type SessionId, type TreeNode } from '@odradek/quorum';
import { allows, OPEN_ACL, withoutHashes } from '../access/acls.ts';
import { mayRead } from '../access/caller.ts';
import { MULTI_READ_BYTES_MAX, MULTI_READ_ITEMS_MAX } from '../limits.ts';
import { toClient, toTree } from '../paths.ts';
import { Code, OpCode } from '../wire/codes.ts';
import { peekString, readString } from '../wire/jute.ts';
import {
  readMulti,
  writeAcl,
  writeMultiEnd,
  writeMultiHeader,
  writeStat,
} from '../wire/records.ts';
import { addWatch, type Client, type LocalParts, type LocalRequest } from './local-request.ts';
import { WatchKind } from './watches.ts';

/** Checking an entry for the first time takes as long as listing this many children. */
const ITEMS_PER_ACL_ENTRY = 8;

function readable(path: string, { caller }: Client, parts: LocalParts): TreeNode | Code {
  const node = parts.quorum.tree.get(toTree(path));
  if (node === undefined) return parts.mayAccess(caller, 'read', path) ? Code.noNode : Code.noAuth;
  return mayRead(caller, path, node, parts) ? node : Code.noAuth;
}

/** Unlike other reads, `exists` also watches a missing node. */
export const exists: LocalRequest = (reader, writer, client, parts) => {
  const path = readString(reader);
  const node = readable(path, client, parts);
  if (reader.boolean() && node !== Code.noAuth) addWatch(client, path, WatchKind.data, parts);
  if (typeof node === 'number') return node;
  writeStat(writer, node);
  return Code.ok;
};

export const getData: LocalRequest = (reader, writer, client, parts) => {
  const path = readString(reader);
  const isWatched = reader.boolean();
  const node = readable(path, client, parts);
  if (typeof node === 'number') return node;
  if (isWatched) addWatch(client, path, WatchKind.data, parts);
  const stats = parts.quotas.statsAt(path);
  const shown =
    stats === undefined ? node : { ...node, value: utf8Encode(stats), isValueNull: false };
  writer.buffer(shown.isValueNull ? null : shown.value);
  writeStat(writer, shown);
  return Code.ok;
};

const listChildren =
  (hasStat: boolean): LocalRequest =>
  (reader, writer, client, parts) => {
    const path = readString(reader);
    const isWatched = reader.boolean();
    const node = readable(path, client, parts);
    if (typeof node === 'number') return node;
    if (isWatched) addWatch(client, path, WatchKind.children, parts);
    writer.strings(parts.quorum.tree.children(toTree(path))!);
    if (hasStat) writeStat(writer, node);
    return Code.ok;
  };

export const getChildren = /*@__PURE__*/ listChildren(false);
export const getChildren2 = /*@__PURE__*/ listChildren(true);

export const getAcl: LocalRequest = (reader, writer, { caller }, parts) => {
  const path = readString(reader);
  if (!parts.mayAccess(caller, 'read', path)) return Code.noAuth;
  const node = parts.quorum.tree.get(toTree(path));
  if (node === undefined) return Code.noNode;
  const { acl } = node.attributes;
  const isAdmin = allows(acl, caller.identities, NodePermission.admin);
  if (!isAdmin && !allows(acl, caller.identities, NodePermission.read)) return Code.noAuth;
  if (acl.length === 0) writeAcl(writer, OPEN_ACL);
  else writeAcl(writer, isAdmin ? acl : withoutHashes(acl));
  writeStat(writer, node);
  return Code.ok;
};

export const getAllChildrenNumber: LocalRequest = (reader, writer, client, parts) => {
  const path = readString(reader);
  const node = readable(path, client, parts);
  if (typeof node === 'number') return node;
  writer.int(parts.descendants.below(path));
  return Code.ok;
};

export const getEphemerals: LocalRequest = (reader, writer, { sessionId }, { quorum }) => {
  const prefix = readString(reader).trim();
  const paths = quorum.tree.ephemeralsOf(sessionId as SessionId).map((it) => toClient(it)!);
  writer.strings(paths.filter((it) => it.startsWith(prefix)));
  return Code.ok;
};

const skipRead: LocalRequest = (reader) => {
  readString(reader);
  reader.boolean();
  return Code.quotaExceeded;
};

/** All reads see the same state of the tree. Each read has its own result. */
export const multiRead: LocalRequest = (reader, writer, client, parts) => {
  const start = writer.length;
  const checked = new Set<unknown>();
  let items = 0;
  readMulti(reader, (_, opCode) => {
    if (opCode !== OpCode.getData && opCode !== OpCode.getChildren)
      reader.fail(`the operation ${opCode} cannot be part of a multiRead`);
    const before = writer.length;
    writeMultiHeader(writer, opCode, Code.ok);
    const read = opCode === OpCode.getData ? getData : getChildren;
    const isOver = before - start > MULTI_READ_BYTES_MAX || items > MULTI_READ_ITEMS_MAX;
    const node = parts.quorum.tree.get(toTree(peekString(reader)));
    const code = (isOver ? skipRead : read)(reader, writer, client, parts);
    if (node !== undefined && read === getChildren) items += node.childCount;
    // The result of a check is kept, so only the first one counts.
    if (node !== undefined && !checked.has(node))
      items += node.attributes.acl.length * ITEMS_PER_ACL_ENTRY;
    checked.add(node);
    if (code === Code.ok) return;
    writer.truncate(before);
    writeMultiHeader(writer, OpCode.error, code);
    writer.int(code);
  });
  writeMultiEnd(writer);
  return Code.ok;
};
