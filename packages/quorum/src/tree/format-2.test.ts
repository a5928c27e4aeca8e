/**
 * Tests that metadata records and snapshots in version 2 of their storage format can still be read. The test data was
 * written by the first Odradek code that used this format (git commit cc168460).
 */
import { offset } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { crc32c } from '../testing/lone-member.ts';
import { decodeRecord } from './record-codec.ts';
import { decodeSnapshot } from './snapshot.ts';
import { Tree } from './tree.ts';

/** The records have the offsets 1 to 4 and the timestamp 1000. */
const RECORDS = [
  '6f0400000013880100020209',
  '6f0100032f610106010101021010010000000001000000000000000000030800000000000000030408000000' +
    '00000000040508000000000000000506080000000000000006',
  '6f0700032f611c0200000001036970043a3a3100000000010100000000000000000000',
  '6f0200022f0101000101',
];
const SNAPSHOT =
  '4f445453020a04000202904e0109040100020200080002010400d00f0002610006080404000001040a0c1b02' +
  '00000001036970043a3a3100000000010100000000000000000034aaa9ea';

const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, 'hex'));

function replayed(): Tree {
  const tree = new Tree();
  RECORDS.forEach((hex, at) =>
    tree.apply(decodeRecord(bytesOf(hex), 'a record'), offset(at + 1), 1000),
  );
  return tree;
}

it.each([
  ['records', replayed],
  ['snapshot', () => decodeSnapshot(bytesOf(SNAPSHOT), crc32c, 'x.checkpoint').tree],
])('builds the tree from the %s', (_, read) => {
  const tree = read();
  expect(tree.sessions()).toEqual([{ id: 1, timeoutMs: 5000, password: Uint8Array.of(9) }]);
  expect(tree.get('/')).toMatchObject({
    isValueNull: true,
    modifiedMs: 1000,
    childrenChangedAt: 2,
  });
  expect(tree.get('/a')).toMatchObject({
    isValueNull: true,
    version: 3,
    childrenVersion: 4,
    createdMs: 5,
    modifiedMs: 6,
    attributes: {
      acl: [{ permissions: 1, scheme: 'ip', id: '::1' }],
      aclVersion: 1,
      isContainer: true,
      ttlMs: 0,
    },
  });
});
