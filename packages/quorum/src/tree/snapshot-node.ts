/**
 * The cluster's metadata is stored in a ZooKeeper-like tree. This file encodes and decodes a single node of that tree
 * for a snapshot. snapshot.ts describes the format.
 */
import { offset, type Reader, type Writer } from '@odradek/protocol';
import { decodeAttributes, DEFAULT_ATTRIBUTES, encodeAttributes } from './attributes.ts';
import { sessionId, type TreeNode } from './node.ts';

const NO_BYTES = new Uint8Array(0);

export function writeBytes(writer: Writer, bytes: Uint8Array): void {
  writer.unsignedVarint(bytes.length);
  writer.raw(bytes);
}

/** Returns a copy. */
export function readBytes(reader: Reader): Uint8Array {
  const length = reader.unsignedVarint();
  return length === 0 ? NO_BYTES : reader.raw(length).slice();
}

export function writeNode(writer: Writer, node: TreeNode): void {
  writeBytes(writer, node.value);
  writer.varlong(node.version);
  writer.varlong(node.childrenVersion);
  writer.varlong(node.createdAt);
  writer.varlong(node.modifiedAt);
  writer.varlong(node.ephemeralOwner === null ? 0 : node.ephemeralOwner + 1);
  writer.varlong(node.childCount);
  writer.boolean(node.isValueNull);
  writer.varlong(node.childrenChangedAt);
  writer.varlong(node.createdMs);
  writer.varlong(node.modifiedMs);
  writeBytes(writer, encodeAttributes(node.attributes));
}

/** `isComplete` is false for the formats 0 and 1, in which a node ends after its child count. */
export function readNode(reader: Reader, isComplete: boolean): TreeNode {
  const value = readBytes(reader);
  const version = reader.varlong();
  const childrenVersion = reader.varlong();
  const createdAt = offset(reader.varlong());
  const modifiedAt = offset(reader.varlong());
  const owner = reader.varlong();
  const childCount = reader.varlong();
  return {
    value,
    isValueNull: isComplete && reader.boolean(),
    version,
    childrenVersion,
    childCount,
    createdAt,
    modifiedAt,
    childrenChangedAt: isComplete ? offset(reader.varlong()) : createdAt,
    createdMs: isComplete ? reader.varlong() : 0,
    modifiedMs: isComplete ? reader.varlong() : 0,
    attributes: isComplete ? decodeAttributes(readBytes(reader)) : DEFAULT_ATTRIBUTES,
    ephemeralOwner: owner === 0 ? null : sessionId(owner - 1),
  };
}
