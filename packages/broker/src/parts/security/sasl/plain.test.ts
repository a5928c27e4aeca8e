import { describe, expect, it } from 'vitest';
import { checkPlain, equalsInConstantTime } from './plain.ts';

const users = new Map([
  ['alice', 'secret'],
  ['bob', 'päss wörd'],
]);
const check = (text: string) => checkPlain(new TextEncoder().encode(text), users);

describe('the mechanism PLAIN', () => {
  it.each([
    ['\0alice\0secret', 'alice'],
    ['alice\0alice\0secret', 'alice'],
    ['\0bob\0päss wörd', 'bob'],
  ])('accepts %j', (token, user) => {
    expect(check(token)).toMatchObject({ kind: 'authenticated', user });
  });

  it.each([
    '\0alice\0Secret',
    '\0alice\0secretsecret',
    '\0alice\0secre',
    '\0carol\0secret',
    '\0constructor\0secret',
    'bob\0alice\0secret',
    '\0alice\0',
    '\0\0secret',
    '\0alice\0secret\0',
    'alice secret',
    '',
  ])('rejects %j', (token) => {
    expect(check(token)).toMatchObject({ kind: 'failed' });
  });
});

it('equalsInConstantTime compares bytes of any length', () => {
  const bytes = (...values: number[]) => Uint8Array.from(values);
  expect(equalsInConstantTime(bytes(), bytes())).toBe(true);
  expect(equalsInConstantTime(bytes(1, 2), bytes(1, 2))).toBe(true);
  for (const [a, b] of [
    [bytes(1), bytes()],
    [bytes(), bytes(1)],
    [bytes(1, 1), bytes(1)],
    [bytes(1, 2), bytes(1, 3)],
  ] as const)
    expect(equalsInConstantTime(a, b)).toBe(false);
});
