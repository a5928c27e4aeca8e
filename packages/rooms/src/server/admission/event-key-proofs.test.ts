import { expect, it } from 'vitest';
import { MAYBE_RENAMED, proofOfKeys, provenKeys, splitOrigin } from './event-key-proofs.ts';
import type { Prover } from './proofs.ts';

const proverOf = (key = 'ann|w', secret = 'secret') =>
  ({ services: { logs: { secret } }, writer: { key } }) as Prover;
const call = { topic: 'book', room: 'class/1', sequence: 7 };
const starts = new Map([
  ['comments', 100],
  ['audit.log', 2 ** 40],
]);
const proof = proofOfKeys(proverOf(), call, starts);

it('gives the numbers back to the same call', () => {
  expect(provenKeys(proverOf(), call, proof)).toEqual(starts);
});

it('lets no page choose a key, or use that of another call', () => {
  expect([
    provenKeys(proverOf(), call, proof.replace('=2s', '=2r')),
    provenKeys(proverOf(), call, '!'),
    provenKeys(proverOf(), { ...call, sequence: 8 }, proof),
    provenKeys(proverOf(), { ...call, room: 'class/2' }, proof),
    provenKeys(proverOf('bob|w'), call, proof),
    provenKeys(proverOf('ann|w', 'other'), call, proof),
  ]).toEqual(Array(6).fill(undefined));
});

it('follows the proof of a basis, and does not look like that of an edit', () => {
  expect([`a+/b${proof}`, proof, 'a+/b'].map(splitOrigin)).toEqual([
    ['a+/b', proof],
    [undefined, proof],
    ['a+/b', undefined],
  ]);
  expect(proof).not.toContain(':');
});

it('stays short enough for a page to send it', () => {
  const many = new Map(Array.from({ length: 40 }, (_, at) => [`${at}`.padEnd(64, 'x'), 1]));
  expect(proofOfKeys(proverOf(), call, many)).toBe('!');
});

it('writes format 1, which devices have stored', () => {
  expect(proof).toMatchInlineSnapshot(`"!comments=2s,audit.log=e13wu1og!55b22f078b29cff39970bbf0"`);
});

it('writes and reads format 2, which says that the events may have had other keys', () => {
  const noted = new Map([...starts, [MAYBE_RENAMED, 0]]);
  const stored = proofOfKeys(proverOf(), call, noted);
  expect(stored).toMatchInlineSnapshot(
    `"!comments=2s,audit.log=e13wu1og,*=0!03699ba7d1cede5bdee23371"`,
  );
  expect(provenKeys(proverOf(), call, stored)).toEqual(noted);
});
