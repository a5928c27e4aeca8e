import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { jsonItemsOf } from './json-items.ts';

const LIMITS = { depth: 100, values: 10_000, tooDeep: 'too deep' };

async function itemsIn(text: string, length: number, path?: string[]): Promise<unknown[]> {
  async function* pieces(): AsyncGenerator<string> {
    for (let at = 0; at < text.length; at += length) yield text.slice(at, at + length);
  }
  const items: unknown[] = [];
  for await (const { name, value } of jsonItemsOf({ start: '', rest: pieces() }, LIMITS, path))
    items.push([name, value.problem ?? JSON.parse(value.text)]);
  return items;
}

it('finds the items of JSON in any layout, wherever the text is cut', async () => {
  const objects = fc.dictionary(fc.string(), fc.dictionary(fc.string(), fc.jsonValue()));
  const property = fc.asyncProperty(objects, fc.integer({ min: 1, max: 20 }), async (all, cut) => {
    const rows = JSON.parse(JSON.stringify(all)) as object;
    const values: unknown[] = Object.values(rows);
    const unnamed = (list: unknown[]): unknown[] => list.map((it) => [undefined, it]);
    const lines = values.map((it) => JSON.stringify(it)).join('\n');
    expect(await itemsIn(lines, cut)).toEqual(unnamed(values));
    const mixed = [...values, 1234.5, 'a"]', true];
    expect(await itemsIn(JSON.stringify(mixed, null, 1), cut)).toEqual(unnamed(mixed));
    const nested = JSON.stringify({ a: { rows }, b: { x: 1, rows, y: [rows] } });
    expect(await itemsIn(nested, cut, ['b', 'rows'])).toEqual(Object.entries(rows));
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
});

it('keeps no text of a value that is too deep or too wide, and goes on behind it', async () => {
  const text = `{"a":${'['.repeat(200)}${']'.repeat(200)}} {"a":[${'0,'.repeat(20_000)}0]} 1`;
  expect(await itemsIn(text, 1000)).toEqual([
    [undefined, 'too deep'],
    [undefined, expect.stringContaining('too large')],
    [undefined, 1],
  ]);
});

it('refuses a file that was cut short, or that lacks the path', async () => {
  await expect(itemsIn('{"rows":{"a":{}', 5, ['rows'])).rejects.toThrow('cut short');
  await expect(itemsIn('{"rows":{}}', 5, ['rose'])).rejects.toThrow('no object or list at "/rose"');
});
