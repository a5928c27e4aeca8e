/** Answers the ZooKeeper requests that read nodes of the tree (znodes). */
import { utf8Encode } from '@odradek/protocol';
import { NodePermission, type SessionId, type TreeNode } from '@odradek/quorum';
import { allows, OPEN_ACL, withoutHashes } from '../access/acls.ts';
import { mayRead } from '../access/caller.ts';
import { MULTI_READ_BYTES_MAX, MULTI_READ_ITEMS_MAX } from '../limits.ts';
import { toClient, toTree } from '../paths.ts';
import { Code, OpCode } from '../wire/codes.ts';
import { readString, type JuteWriter } from '../wire/jute.ts';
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

const readable = (path: string, client: Client, parts: LocalParts): TreeNode | Code =>
  ifReadable(path, parts.quorum.tree.get(toTree(path)), client, parts);

function ifReadable(
  path: string,
  node: TreeNode | undefined,
  { caller }: Client,
  parts: LocalParts,
): TreeNode | Code {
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

/** A request for the data or the children of a node. */
interface NodeRead {
  readonly path: string;
  readonly isWatched: boolean;
  readonly node: TreeNode;
}

type Answer = (read: NodeRead, writer: JuteWriter, client: Client, parts: LocalParts) => void;

const writeData: Answer = ({ path, isWatched, node }, writer, client, parts) => {
  if (isWatched) addWatch(client, path, WatchKind.data, parts);
  const stats = parts.quotas.statsAt(path);
  const shown =
    stats === undefined ? node : { ...node, value: utf8Encode(stats), isValueNull: false };
  writer.buffer(shown.isValueNull ? null : shown.value);
  writeStat(writer, shown);
};

const writeChildren: Answer = ({ path, isWatched }, writer, client, parts) => {
  if (isWatched) addWatch(client, path, WatchKind.children, parts);
  writer.strings(parts.quorum.tree.children(toTree(path))!);
};

const answeredWith =
  (answer: Answer): LocalRequest =>
  (reader, writer, client, parts) => {
    const path = readString(reader);
    const isWatched = reader.boolean();
    const node = readable(path, client, parts);
    if (typeof node === 'number') return node;
    answer({ path, isWatched, node }, writer, client, parts);
    return Code.ok;
  };

export const getData = /*@__PURE__*/ answeredWith(writeData);
export const getChildren = /*@__PURE__*/ answeredWith(writeChildren);
export const getChildren2 = /*@__PURE__*/ answeredWith((read, writer, client, parts) => {
  writeChildren(read, writer, client, parts);
  writeStat(writer, read.node);
});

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

/** All reads see the same state of the tree. Each read has its own result. */
export const multiRead: LocalRequest = (reader, writer, client, parts) => {
  const start = writer.length;
  /** The result of the check of each existing node, by its path. */
  const checked = new Map<string, TreeNode | Code>();
  let items = 0;
  const find = (path: string): TreeNode | Code => {
    const known = checked.get(path);
    if (known !== undefined) return known;
    const node = parts.quorum.tree.get(toTree(path));
    const result = ifReadable(path, node, client, parts);
    if (node === undefined) return result;
    items += node.attributes.acl.length * ITEMS_PER_ACL_ENTRY;
    checked.set(path, result);
    return result;
  };
  readMulti(reader, (_, opCode) => {
    if (opCode !== OpCode.getData && opCode !== OpCode.getChildren)
      reader.fail(`the operation ${opCode} cannot be part of a multiRead`);
    const path = readString(reader);
    const isWatched = reader.boolean();
    const isOver = writer.length - start > MULTI_READ_BYTES_MAX || items > MULTI_READ_ITEMS_MAX;
    const node = isOver ? Code.quotaExceeded : find(path);
    if (typeof node === 'number') {
      writeMultiHeader(writer, OpCode.error, node);
      return writer.int(node);
    }
    const answer = opCode === OpCode.getData ? writeData : writeChildren;
    writeMultiHeader(writer, opCode, Code.ok);
    answer({ path, isWatched, node }, writer, client, parts);
    if (opCode === OpCode.getChildren) items += node.childCount;
  });
  writeMultiEnd(writer);
  return Code.ok;
};
