import { expect, it } from 'vitest';
import { draftOf, merged, valueOf } from './draft.ts';

function edited(json: string, name: string, typed: string): string {
  const draft = draftOf(JSON.parse(json), [], 'form');
  if (draft.mode !== 'form') throw new Error('no form');
  const inputs = draft.inputs.map((it) => (it.field.name === name ? { ...it, typed } : it));
  return JSON.stringify(valueOf({ ...draft, inputs }));
}

it('changes only the field that was typed in, whatever its name', () => {
  const rest = '"empty":"","none":null,"lines":"a\\r\\nb"}';
  expect(edited(`{"__proto__":{"a":1},${rest}`, '__proto__', '{"a":2}')).toBe(
    `{"__proto__":{"a":2},${rest}`,
  );
});

it('refuses input that would be stored as something else', () => {
  expect(() => edited('{"n":1}', 'n', '1,5')).toThrow('needs a number');
  expect(() => valueOf({ mode: 'json', text: '{"n":1e999}' })).toThrow('too large');
  expect(() => valueOf({ mode: 'json', text: 'null' })).toThrow('would delete');
});

it('merges changed and removed fields into a newer row', () => {
  expect(merged({ a: 1, b: 1, c: 1 }, { a: 2, b: 1 }, { a: 3, b: 3, c: 1, d: 3 })).toStrictEqual({
    a: 2,
    b: 3,
    d: 3,
  });
});
