import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { editJson } from './json-edit.ts';

const BIG = '9007199254740993';

/** `hidden` are the fields that the application does not see. */
function edited(text: string, edit: (value: never) => unknown, hidden = 'due'): string {
  const seen = (): unknown =>
    JSON.parse(text, (name, value: unknown) => (name === hidden ? undefined : value));
  const after = seen();
  edit(after as never);
  return editJson(text, { before: seen(), after });
}

describe('an edit of JSON', () => {
  it('keeps the text of numbers, and fields that the application does not see', () => {
    const rest = `"n":${BIG},"x":1.0,"due":{"a": ["}\\"", 1e400]}`;
    expect(edited(`{ "done" : false, ${rest} }`, (it: { done: boolean }) => (it.done = true))).toBe(
      `{"done":true,${rest}}`,
    );
  });

  it('adds and removes fields, also inside other fields', () => {
    const edit = (it: { a: Record<string, unknown> }): void => {
      delete it.a['old'];
      it.a['constructor'] = 2;
    };
    expect(edited(`{"a":{"old":1,"due":${BIG}}}`, edit)).toBe(
      `{"a":{"due":${BIG},"constructor":2}}`,
    );
  });

  const [A, B] = ['{"id":"a","n":1,"due":"mo"}', '{"id":"b","n":1,"due":"tu"}'];
  it.each<[string, (items: { id: string; n: number }[]) => unknown, string]>([
    ['moved', (it) => it.reverse(), `[${B},${A}]`],
    ['removed', (it) => it.shift(), `[${B}]`],
    ['replaced', (it) => (it[0] = { id: 'c', n: 1 }), `[{"id":"c","n":1},${B}]`],
    ['moved and edited', (it) => (it.shift(), it[0]!.n++), '[{"id":"b","n":2,"due":"tu"}]'],
  ])('keeps the hidden fields with their item if one is %s', (_, edit, expected) => {
    expect(edited(`[${A},${B}]`, edit)).toBe(expected);
  });

  it('keeps a converted field that was not edited', () => {
    const edit = { before: { price: 12, seen: false }, after: { price: 12, seen: true } };
    expect(editJson('{"price":1200,"seen":false}', edit)).toBe('{"price":1200,"seen":true}');
  });

  it('writes a literal value wherever the text has another one', () => {
    const value = { by: 'ada', n: Number(BIG) };
    expect(
      editJson(`{"by":"bob","n":${BIG},"due":1}`, { before: value, after: value, isLiteral: true }),
    ).toBe(`{"by":"ada","n":${BIG},"due":1}`);
  });

  it('gives the new value for any two values', async () => {
    const key = fc.constantFrom('id', 'a', '__proto__', '",:');
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom(0, 1, null, '', '\\', '"]'),
        fc.array(tie('value'), { maxLength: 4 }),
        fc.dictionary(key, tie('value')),
      ),
    }));
    await fc.assert(
      fc.property(value, value, fc.boolean(), (before, after, isLiteral) => {
        const text = editJson(JSON.stringify(before, null, 1), { before, after, isLiteral });
        expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(after)));
      }),
      { numRuns: 2_000 },
    );
  });
});
