/** Decodes the ZooKeeper requests that change the tree of nodes. */
import type { Reader } from '@odradek/protocol';
import type { AclEntry, ImportedStat } from '@odradek/quorum';
import { OpCode } from './codes.ts';
import { readString } from './jute.ts';
import { readAcl } from './records.ts';

export type Write = { readonly opCode: number; readonly path: string } & (
  | {
      readonly op: 'create';
      readonly value: Uint8Array | null;
      readonly acl: readonly AclEntry[];
      /** ZooKeeper's CreateMode. */
      readonly mode: number;
      readonly ttlMs: number | undefined;
      readonly imported: (ImportedStat & { readonly aclVersion: number }) | undefined;
    }
  | { readonly op: 'set'; readonly value: Uint8Array | null; readonly version: number }
  | { readonly op: 'setAcl'; readonly acl: readonly AclEntry[]; readonly version: number }
  | { readonly op: 'delete' | 'check'; readonly version: number }
);

/** The requests that the leader of the metadata quorum executes. */
export const LEADER_OP_CODES: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTtl,
  OpCode.importNode,
  OpCode.delete,
  OpCode.setData,
  OpCode.setAcl,
  OpCode.multi,
  OpCode.sync,
  OpCode.closeSession,
]);

/** An empty array needs more memory than the rest of its node, so all empty values share this one. */
const NO_BYTES = /*@__PURE__*/ new Uint8Array(0);

/** The tree keeps the value. A view would keep the whole request in memory. */
function readValue(reader: Reader): Uint8Array | null {
  const length = reader.int32();
  if (length < 0) return null;
  return length === 0 ? NO_BYTES : reader.raw(length).slice();
}

/** Throws MalformedFrame. */
export function readWrite(reader: Reader, opCode: number): Write {
  const path = readString(reader);
  switch (opCode) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
    case OpCode.importNode:
      return {
        op: 'create',
        opCode,
        path,
        value: readValue(reader),
        acl: readAcl(reader),
        mode: reader.int32(),
        ttlMs: opCode === OpCode.createTtl ? reader.int64() : undefined,
        imported: opCode === OpCode.importNode ? readImported(reader) : undefined,
      };
    case OpCode.setData:
      return { op: 'set', opCode, path, value: readValue(reader), version: reader.int32() };
    case OpCode.setAcl:
      return { op: 'setAcl', opCode, path, acl: readAcl(reader), version: reader.int32() };
    case OpCode.delete:
      return { op: 'delete', opCode, path, version: reader.int32() };
    case OpCode.check:
      return { op: 'check', opCode, path, version: reader.int32() };
    default:
      return reader.fail(`the operation ${opCode} cannot be part of a multi-operation`);
  }
}

/** ZooKeeper's counters become negative when they overflow. The tree stores them without a sign. */
function readImported(reader: Reader): ImportedStat & { readonly aclVersion: number } {
  const [ctime, mtime] = [reader.int64(), reader.int64()];
  const [version, cversion, aversion] = [reader.int32(), reader.int32(), reader.int32()];
  if (!Number.isSafeInteger(ctime) || !Number.isSafeInteger(mtime))
    reader.fail('a time is invalid');
  return {
    version: version >>> 0,
    childrenVersion: cversion >>> 0,
    aclVersion: aversion,
    createdMs: ctime,
    modifiedMs: mtime,
  };
}
