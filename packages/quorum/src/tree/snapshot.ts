/**
 * Encodes and decodes snapshots of the metadata tree, which contains the state of the cluster. A snapshot holds the
 * tree as of one offset of the metadata log, and replaces the records before that offset. The current format (2) is:
 *
 *   'ODTS', version byte
 *   nextOffset, epoch + 1                            first offset after the snapshot, and epoch of its last record
 *   length and bytes of a VotersRecord               empty if the voters are unknown
 *   session count, then for each session: id, timeoutMs, password
 *   node count, then for each node, depth first from the root:
 *     name, value, version, childrenVersion, createdAt, modifiedAt, ephemeralOwner + 1 (0: none), child count,
 *     isValueNull, childrenChangedAt, createdMs, modifiedMs, attributes
 *   CRC-32C of everything before                     4 bytes, big-endian
 *
 * Counts and offsets are varlongs. Older formats are still read. In format 1, a session has no password, and a node
 * ends after its child count. Format 0 also lacks the voters.
 */
import { joined } from '@odradek/ports/joined';
import {
  leaderEpoch,
  MalformedFrame,
  offset,
  Reader,
  Writer,
  type LeaderEpoch,
  type Offset,
} from '@odradek/protocol';
import type { Crc32c } from '@odradek/ports';
import { QuorumError } from '../errors.ts';
import { sessionId, type ReadonlyTree } from './node.ts';
import { childPath, nameOf, ROOT } from './path.ts';
import { readBytes, readNode, writeBytes, writeNode } from './snapshot-node.ts';
import { Tree } from './tree.ts';

export interface SnapshotId {
  /** The first offset whose record is not in the snapshot. */
  readonly nextOffset: Offset;
  readonly epoch: LeaderEpoch;
}

export interface TreeSnapshot extends SnapshotId {
  readonly tree: Tree;
  /** The bytes of the last VotersRecord before `nextOffset`. Empty if there was none. */
  readonly voters: Uint8Array;
}

const MAGIC = 0x4f445453;
const FORMAT_WITHOUT_VOTERS = 0;
const FORMAT = 2;
const CRC_BYTES = 4;
const WRITER_BYTES = 64 * 1024;
const NO_BYTES = new Uint8Array(0);

/**
 * Equal trees have equal bytes, because sessions are sorted by id, and nodes are written depth first with sorted names.
 * Tests rely on this: they compare snapshots to check that the members of the quorum have the same tree.
 */
export function encodeSnapshot(
  tree: ReadonlyTree,
  id: SnapshotId,
  crc32c: Crc32c,
  voters: Uint8Array = NO_BYTES,
): Uint8Array {
  const writer = new Writer(WRITER_BYTES);
  writer.uint32(MAGIC);
  writer.int8(FORMAT);
  writer.varlong(id.nextOffset);
  writer.varlong(id.epoch + 1);
  writeBytes(writer, voters);
  const sessions = tree.sessions();
  writer.varlong(sessions.length);
  for (const { id: session, timeoutMs, password } of sessions) {
    writer.varlong(session);
    writer.varlong(timeoutMs);
    writeBytes(writer, password ?? NO_BYTES);
  }
  writer.varlong(tree.nodeCount);
  for (const [path, node] of tree.descend(ROOT)) {
    writer.compactString(nameOf(path));
    writeNode(writer, node);
  }
  const body = writer.finish();
  const crc = body.reduce((seed, chunk) => crc32c(chunk, seed), 0);
  const trailer = new Uint8Array(CRC_BYTES);
  new DataView(trailer.buffer).setUint32(0, crc);
  return joined([...body, trailer]);
}

/** Whether the checksum matches, whichever version has written the snapshot. */
export function isIntact(bytes: Uint8Array, crc32c: Crc32c): boolean {
  const bodyBytes = bytes.length - CRC_BYTES;
  if (bodyBytes < 0) return false;
  const crc = new DataView(bytes.buffer, bytes.byteOffset).getUint32(bodyBytes);
  return crc32c(bytes.subarray(0, bodyBytes)) === crc;
}

/**
 * Verifies the checksum before anything else is read. Throws QuorumError 'corrupt' if the bytes are damaged, and
 * 'unknownRecord' if a newer version has written them.
 */
export function decodeSnapshot(bytes: Uint8Array, crc32c: Crc32c, name: string): TreeSnapshot {
  const bodyBytes = bytes.length - CRC_BYTES;
  if (bodyBytes < 0)
    throw new QuorumError('corrupt', `snapshot ${name} has only ${bytes.length} bytes`);
  if (!isIntact(bytes, crc32c))
    throw new QuorumError('corrupt', `snapshot ${name} does not match its checksum`);
  const reader = new Reader(bytes.subarray(0, bodyBytes));
  reader.subject = `snapshot ${name}`;
  try {
    return readSnapshot(reader, name);
  } catch (cause) {
    if (!(cause instanceof MalformedFrame)) throw cause;
    throw new QuorumError('corrupt', cause.message, { cause });
  }
}

function readSnapshot(reader: Reader, name: string): TreeSnapshot {
  if (reader.uint32() !== MAGIC) reader.fail('the bytes are not a snapshot of the tree');
  const version = reader.int8();
  if (version < FORMAT_WITHOUT_VOTERS || version > FORMAT) {
    throw new QuorumError(
      'unknownRecord',
      `snapshot ${name} has format version ${version}, which this version of Odradek does not support: start the version that has written it`,
    );
  }
  const nextOffset = offset(reader.varlong());
  const epoch = leaderEpoch(reader.varlong() - 1);
  const voters = version === FORMAT_WITHOUT_VOTERS ? NO_BYTES : readBytes(reader);
  const tree = new Tree();
  for (let left = reader.varlong(); left > 0; left--) {
    const session = { id: sessionId(reader.varlong()), timeoutMs: reader.varlong() };
    const password = version === FORMAT ? readBytes(reader) : NO_BYTES;
    tree.putSession(password.length === 0 ? session : { ...session, password });
  }
  const nodeCount = reader.varlong();
  readNodes(reader, tree, nodeCount, version === FORMAT);
  if (tree.nodeCount !== nodeCount || reader.bytesLeft > 0)
    reader.fail('the number of nodes is wrong');
  return { tree, nextOffset, epoch, voters };
}

function readNodes(reader: Reader, tree: Tree, nodeCount: number, isComplete: boolean): void {
  // The ancestors of the current node, outermost first, with the number of their children that are still to be read.
  const open: { readonly path: string; childrenLeft: number }[] = [];
  for (let read = 0; read < nodeCount; read++) {
    const name = reader.compactNullableString() ?? reader.fail('a node without a name');
    const node = readNode(reader, isComplete);
    while (open.length > 0 && open.at(-1)!.childrenLeft === 0) open.pop();
    const parent = open.at(-1);
    if (parent !== undefined) parent.childrenLeft -= 1;
    const path = parent === undefined ? ROOT : childPath(parent.path, name);
    if ((parent === undefined) !== (read === 0))
      reader.fail('the child counts do not match the nodes');
    tree.put(path, node);
    open.push({ path, childrenLeft: node.childCount });
  }
}
