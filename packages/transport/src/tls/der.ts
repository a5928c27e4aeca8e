/**
 * Reads data in the DER encoding (X.690). Certificates and PKCS #12 files use this encoding. Only the parts of DER that
 * occur in these two formats are supported.
 */

export interface DerNode {
  readonly tag: number;
  /** The content without tag and length. */
  readonly content: Uint8Array;
  /** Tag, length and content. */
  readonly whole: Uint8Array;
}

export const Tag = {
  INTEGER: 0x02,
  OCTET_STRING: 0x04,
  OBJECT_IDENTIFIER: 0x06,
  TELETEX_STRING: 0x14,
  UNIVERSAL_STRING: 0x1c,
  BMP_STRING: 0x1e,
  /** An octet string in several parts, as BER allows it. */
  OCTET_STRING_IN_PARTS: 0x24,
  SEQUENCE: 0x30,
  SET: 0x31,
} as const;

/** `message` is a phrase that follows the name of the file. */
export class DerError extends Error {
  override readonly name = 'DerError';
}

/** The nodes in `bytes`, one after the other. Throws DerError if the bytes are damaged. */
export function readNodes(bytes: Uint8Array): readonly DerNode[] {
  const nodes: DerNode[] = [];
  for (let at = 0; at < bytes.length;) {
    const node = readNode(bytes.subarray(at));
    nodes.push(node);
    at += node.whole.length;
  }
  return nodes;
}

export const childrenOf = (node: DerNode | undefined): readonly DerNode[] =>
  readNodes(present(node).content);

export function present(node: DerNode | undefined, tag?: number): DerNode {
  if (node === undefined || (tag !== undefined && node.tag !== tag))
    throw new DerError('has an unexpected structure');
  return node;
}

/** Real identifiers have up to about 40 bytes. */
const IDENTIFIER_BYTES_MAX = 256;

/** Dotted decimals: "1.2.840.113549.1.7.1". */
export function readObjectIdentifier(node: DerNode | undefined): string {
  const { content } = present(node, Tag.OBJECT_IDENTIFIER);
  if (content.length > IDENTIFIER_BYTES_MAX || (content.at(-1) ?? 0x80) >= 0x80)
    throw new DerError('has an invalid object identifier');
  // A part can be a UUID, which has 128 bits.
  const parts: bigint[] = [];
  let value = 0n;
  for (const byte of content) {
    value = (value << 7n) | BigInt(byte & 0x7f);
    if ((byte & 0x80) !== 0) continue;
    parts.push(value);
    value = 0n;
  }
  const [first = 0n, ...rest] = parts;
  const root = first < 80n ? first / 40n : 2n;
  return [root, first - root * 40n, ...rest].join('.');
}

export function readInteger(node: DerNode | undefined): number {
  const { content } = present(node, Tag.INTEGER);
  if (content.length > 4) throw new DerError('has a number that is too large');
  return content.reduce((value, byte) => value * 256 + byte, 0);
}

function readNode(bytes: Uint8Array): DerNode {
  const [tag, first] = bytes;
  if (tag === undefined || first === undefined) throw new DerError('ends too early');
  const isLong = first > 0x80;
  const lengthBytes = isLong ? first & 0x7f : 0;
  if ((tag & 0x1f) === 0x1f || first === 0x80 || lengthBytes > 4)
    throw new DerError('uses an encoding that is not supported');
  const start = 2 + lengthBytes;
  const length = isLong
    ? bytes.subarray(2, start).reduce((value, byte) => value * 256 + byte, 0)
    : first;
  if (start + length > bytes.length) throw new DerError('ends too early');
  return {
    tag,
    content: bytes.subarray(start, start + length),
    whole: bytes.subarray(0, start + length),
  };
}
