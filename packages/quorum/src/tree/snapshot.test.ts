import { everyNth } from '@odradek/ports/testing';
import { leaderEpoch, offset, utf8Encode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { QuorumError } from '../errors.ts';
import { crc32c } from '../testing/lone-member.ts';
import { sessionId } from './node.ts';
import { decodeSnapshot, encodeSnapshot } from './snapshot.ts';
import { Tree } from './tree.ts';

const ID = { nextOffset: offset(6), epoch: leaderEpoch(2) };

function smallTree(): Tree {
  const tree = new Tree();
  tree.apply({ type: 'sessionOpened', timeoutMs: 6000 }, offset(1));
  tree.apply(
    { type: 'nodeCreated', path: '/b', value: utf8Encode('B'), ephemeralOwner: null },
    offset(2),
  );
  tree.apply(
    { type: 'nodeCreated', path: '/a', value: utf8Encode(''), ephemeralOwner: null },
    offset(3),
  );
  tree.apply(
    {
      type: 'nodeCreated',
      path: '/a/e',
      value: new Uint8Array(2000),
      ephemeralOwner: sessionId(1),
    },
    offset(4),
  );
  tree.apply({ type: 'nodeChanged', path: '/b', value: utf8Encode('BB') }, offset(5));
  return tree;
}

const kindOf = (bytes: Uint8Array): string | undefined => {
  try {
    decodeSnapshot(bytes, crc32c, 'x.checkpoint');
    return undefined;
  } catch (error) {
    expect(error).toBeInstanceOf(QuorumError);
    return (error as QuorumError).kind;
  }
};

describe('a snapshot', () => {
  it('contains nodes, versions, offsets, sessions and owners', () => {
    const tree = smallTree();
    const read = decodeSnapshot(encodeSnapshot(tree, ID, crc32c), crc32c, 'x.checkpoint');
    expect(read).toMatchObject(ID);
    expect([...read.tree.descend('/')]).toEqual([...tree.descend('/')]);
    expect(read.tree.sessions()).toEqual([{ id: 1, timeoutMs: 6000 }]);
    expect(read.tree.ephemeralsOf(sessionId(1))).toEqual(['/a/e']);
  });

  it('does not depend on the order in which siblings were created', () => {
    const [one, two] = [new Tree(), new Tree()];
    one.put('/a', one.get('/')!);
    one.put('/b', one.get('/')!);
    two.put('/b', two.get('/')!);
    two.put('/a', two.get('/')!);
    expect(encodeSnapshot(one, ID, crc32c)).toEqual(encodeSnapshot(two, ID, crc32c));
  });

  it("contains the attributes, times and session passwords of ZooKeeper's clients", () => {
    const tree = smallTree();
    const acl = [{ permissions: 5, scheme: 'digest', id: 'alice:hash' }];
    const attributes = { acl, aclVersion: 2, isContainer: true, ttlMs: 2 ** 39 };
    const node = { path: '/c', value: new Uint8Array(0), ephemeralOwner: null, isValueNull: true };
    tree.apply({ type: 'nodeCreated', ...node, attributes }, offset(6), 1_700_000_000_000);
    tree.apply({ type: 'sessionOpened', timeoutMs: 100, password: Uint8Array.of(9) }, offset(7));
    const read = decodeSnapshot(encodeSnapshot(tree, ID, crc32c), crc32c, 'x.checkpoint').tree;
    expect(read.get('/c')).toMatchObject({
      attributes,
      isValueNull: true,
      createdMs: 1_700_000_000_000,
    });
    expect([...read.descend('/')]).toEqual([...tree.descend('/')]);
    expect(read.sessions()).toEqual(tree.sessions());
  });

  // Commit 32c9a57 has written these bytes.
  it.each([
    [
      0,
      [],
      '4f445453000c040206904e060100000200000002026102010200020808000202620000000a0a0800f05c0cb5',
    ],
    [
      1,
      [7, 8],
      '4f445453010c040207080206904e060100000200000002026102010200020808000202620000000a0a080056aeea94',
    ],
  ])('is read in format %i', (_, voters, hex) => {
    const read = decodeSnapshot(new Uint8Array(Buffer.from(hex, 'hex')), crc32c, 'x.checkpoint');
    expect([...read.voters]).toEqual(voters);
    expect(read.tree.sessions()).toEqual([{ id: 3, timeoutMs: 5000 }]);
    expect(read.tree.ephemeralsOf(sessionId(3))).toEqual(['/a/b']);
    expect(read.tree.get('/a')).toMatchObject({
      value: Uint8Array.of(1, 2),
      childCount: 1,
      createdAt: 4,
      createdMs: 0,
      attributes: { acl: [] },
    });
  });

  it('has a fixed layout', () => {
    const tree = new Tree();
    tree.apply(
      { type: 'nodeCreated', path: '/a', value: utf8Encode('v'), ephemeralOwner: null },
      offset(1),
    );
    const bytes = encodeSnapshot(tree, { nextOffset: offset(2), epoch: leaderEpoch(1) }, crc32c);
    expect(Buffer.from(bytes.subarray(0, -4)).toString('hex')).toBe(
      [
        '4f445453' + '02' + '0404' + '00' + '00' + '04',
        '01' + '00' + '000200000002' + '00020000' + '00',
        '0261' + '0176' + '000002020000' + '00020000' + '00',
      ].join(''),
    );
  });

  it('is rejected if any byte is changed or missing', () => {
    const bytes = encodeSnapshot(smallTree(), ID, crc32c);
    const { first, step } = everyNth(3);
    for (let at = first; at < bytes.length; at += step) {
      const broken = bytes.slice();
      broken[at]! ^= 1 << (at % 8);
      expect(kindOf(broken), `byte ${at}`).toBe('corrupt');
      expect(kindOf(bytes.subarray(0, at)), `${at} bytes`).toBe('corrupt');
    }
  });

  it('is rejected with `unknownRecord` if a newer version has written it', () => {
    const bytes = encodeSnapshot(new Tree(), ID, crc32c);
    bytes[4] = 3;
    new DataView(bytes.buffer).setUint32(bytes.length - 4, crc32c(bytes.subarray(0, -4)));
    expect(kindOf(bytes)).toBe('unknownRecord');
  });
});
