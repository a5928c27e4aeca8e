import { expect, it } from 'vitest';
import type { Prover } from './proofs.ts';
import { openBasis } from './sealed-basis.ts';

/** As the first commit with this format has written it. Browsers and logs keep such proofs. */
const PROOF = 'wUbInI2Hydc/vD62LuPjj8/hyptdz2qX9UIkwQdcozTWkOozm3Y0gT6+5KV4G6xK+NgLa6cqXbKS';
const prover = { services: { logs: { secret: 'secret' } }, writer: { key: 'ann|w' } } as Prover;
const write = { topic: 'tasks', room: 'a', sequence: 7 };

it('opens a stored proof', () => {
  expect(openBasis(prover, write, PROOF)).toEqual({
    written: '0123456789abcdef',
    versions: 'fedcba9876543210',
    listed: [{ offset: 2 ** 40 + 5, tag: 'aabbccddeeff', isAncestor: true, isResendable: false }],
    hasMore: false,
    isGuarded: true,
  });
});

it('opens a stored proof of a write that has taken a key', () => {
  const proof = 'Fgjc1UlfbIcjzlNyAa+kdMbymIF8SS7ZVEUyJ1krrLiHeszQain3MhbeUQ==';
  expect(openBasis(prover, write, proof)).toMatchObject({ listed: [], takesKey: true });
});

it('opens no proof that is damaged, or of another write', () => {
  for (const proof of [
    '',
    'not base64',
    PROOF.slice(0, -4),
    `${PROOF.slice(0, 20)}AAAA${PROOF.slice(24)}`,
  ])
    expect(openBasis(prover, write, proof)).toBeUndefined();
  expect(openBasis(prover, { ...write, sequence: 8 }, PROOF)).toBeUndefined();
});
