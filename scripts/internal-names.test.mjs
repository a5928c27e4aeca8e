import { expect, it } from 'vitest';
import { assertInternal, shortNamesOf, withShortNames } from './package/internal-names.mjs';

const INSIDE = '/packages/rooms/src/client/session/probe.ts';
const OWN = [INSIDE, 'export class Probe { sweep() {} }'];

it('shortens a member wherever it is declared, set or read, but no variable', () => {
  const code = 'const { sweep = 1 } = a?.sweep; b = { sweep, [sweep]: "é", sweep() {} };';
  expect(withShortNames(code, new Map([['sweep', 'e']]))).toBe(
    'const { e: sweep = 1 } = a?.e; b = { e: sweep, [sweep]: "é", e() {} };',
  );
});

it('drops the declaration of a field only if the constructor always sets it', () => {
  const rest = 'a; b; c = 1; constructor(x) { this.a = x; if (x) this.b = x; this.c = x; } }';
  expect(withShortNames(`class A { ${rest}`, new Map())).toBe(`class A { declare ${rest}`);
});

it('keeps every name that may be seen from outside', () => {
  const members = 'sweep; sent; named; quoted; stored; mixed; toJSON() {} onabort; __v_skip;';
  const names = shortNamesOf([
    [INSIDE, `class Probe { ${members} }`],
    ['/packages/rooms/src/client/link.ts', 'interface Update { sent(): void }'],
    [INSIDE, '"named" in probe; probe[`quoted`]; post({ undeclared: 1 });'],
    [INSIDE, 'type Head = { stored: 1 }; interface Options { mixed: 1; onabort?: () => void }'],
  ]);
  expect([...names.keys()]).toEqual(['sweep']);
});

it('fails the build if a class with a short name has become public', () => {
  const check = (types) => () => assertInternal(shortNamesOf([OWN]), [OWN], [types]);
  expect(check('declare class Probe$1 { sweep(): void }')).toThrow('Probe.sweep is public');
  expect(check('declare class Other { sweep(): void }')).not.toThrow();
});
