/**
 * Encodes and decodes structures that occur in several ZooKeeper messages, such as ACLs and the Stat (the metadata of a
 * znode). Also encodes and decodes the headers inside `multi` requests and responses.
 */
import type { Reader } from '@odradek/protocol';
import type { AclEntry, TreeNode } from '@odradek/quorum';
import { isOpenAcl, OPEN_ACL } from '../access/acls.ts';
import { readList, readString, type JuteWriter } from './jute.ts';

export interface Stat {
  readonly czxid: number;
  readonly mzxid: number;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  /** 0 unless the node is ephemeral. */
  readonly ephemeralOwner: number;
  readonly dataLength: number;
  readonly numChildren: number;
  readonly pzxid: number;
}

/** ZooKeeper's transaction ids (zxids) are offsets of the metadata log here. */
export function writeStat(writer: JuteWriter, node: TreeNode): void {
  writer.long(node.createdAt);
  writer.long(node.modifiedAt);
  writer.long(node.createdMs);
  writer.long(node.modifiedMs);
  writer.int(node.version);
  writer.int(node.childrenVersion);
  writer.int(node.attributes.aclVersion);
  writer.long(node.ephemeralOwner ?? 0);
  writer.int(node.value.length);
  writer.int(node.childCount);
  writer.long(node.childrenChangedAt);
}

export const readStat = (reader: Reader): Stat => ({
  czxid: reader.int64(),
  mzxid: reader.int64(),
  ctime: reader.int64(),
  mtime: reader.int64(),
  version: reader.int32(),
  cversion: reader.int32(),
  aversion: reader.int32(),
  ephemeralOwner: reader.int64(),
  dataLength: reader.int32(),
  numChildren: reader.int32(),
  pzxid: reader.int64(),
});

export function writeAcl(writer: JuteWriter, acl: readonly AclEntry[]): void {
  writer.int(acl.length);
  for (const { permissions, scheme, id } of acl) {
    writer.int(permissions);
    writer.string(scheme);
    writer.string(id);
  }
}

const readAclEntry = (reader: Reader): AclEntry => ({
  permissions: reader.int32(),
  scheme: readString(reader),
  id: readString(reader),
});

/** Most nodes have the open ACL. They share one list, so that a large multi-operation does not keep thousands. */
export function readAcl(reader: Reader): readonly AclEntry[] {
  const acl = readList(reader, readAclEntry);
  return isOpenAcl(acl) ? OPEN_ACL : acl;
}

/** A header precedes each operation of a multi-operation, and each of its results. */
export function writeMultiHeader(writer: JuteWriter, opCode: number, code: number): void {
  writer.int(opCode);
  writer.boolean(false);
  writer.int(code);
}

export function writeMultiEnd(writer: JuteWriter): void {
  writer.int(-1);
  writer.boolean(true);
  writer.int(-1);
}

/** Reads the items of a multi-operation, up to its end. */
export function readMulti<Item>(
  reader: Reader,
  readItem: (reader: Reader, opCode: number) => Item,
): Item[] {
  const items: Item[] = [];
  for (;;) {
    const opCode = reader.int32();
    const isEnd = reader.boolean();
    reader.int32();
    if (isEnd) return items;
    items.push(readItem(reader, opCode));
  }
}
