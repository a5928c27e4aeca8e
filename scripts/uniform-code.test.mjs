import { expect, it } from 'vitest';
import { uniform } from './package/uniform-code.mjs';

it('writes a function as an arrow, and empty private fields first, on the same lines', () => {
  expect(uniform('export async function f<T>(a: T): Promise<T> {\nreturn a }')).toBe(
    'export const f = async <T>(a: T): Promise<T> => {\nreturn a };',
  );
  expect(uniform('class A {\n#a = 1;\nreadonly #b:\nB;\nstatic #c; #d() {} }')).toBe(
    'class A {#b;\n#a = 1;\n\n\nstatic #c; #d() {} }',
  );
});

it('writes a text in place of its name', () => {
  expect(uniform("const A = 'a'; f(A, b + A);")).toBe("const A = 'a'; f('a', b + 'a');");
});

it.each([
  "const A = 'a'; f((A) => g(A));",
  "let A = 'a'; f(A);",
  'const a = { f }; function f() {}',
  'const a = [1].map(() => f()); function f() {}',
  'const g = () => f(); g(); function f() {}',
  'class A { a = f(); } new A(); function f() {}',
  'class A { static a = f(); } function f() {}',
  'class A extends f() {} function f() {}',
  'function f(): void; function f() {}',
  'function f() { return this; }',
  'function* f() {}',
  'export default function f() {}',
])('leaves %s', (code) => expect(uniform(code)).toBe(code));
