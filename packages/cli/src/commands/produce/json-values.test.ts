import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { JsonValues } from './json-values.ts';
import type { JsonText } from './json-values.ts';

function valuesIn(text: string): readonly JsonText[] {
  const values = new JsonValues();
  const found: JsonText[] = [];
  for (const line of text.split('\n')) values.add(line, found);
  values.end();
  return found;
}

describe('JSON values', () => {
  it('are found in any layout: one per line, in a list, over many lines', async () => {
    const object = fc.dictionary(fc.string(), fc.jsonValue());
    await fc.assert(
      fc.property(fc.array(object, { minLength: 1 }), (objects) => {
        for (const text of [
          objects.map((each) => JSON.stringify(each)).join('\n'),
          JSON.stringify(objects),
          JSON.stringify(objects, null, 2),
          `[\n${objects.map((each) => JSON.stringify(each)).join('\n,\n')}\n]`,
          objects.map((each) => JSON.stringify(each, null, '\t')).join('\n'),
        ])
          expect(valuesIn(text).map((it) => JSON.parse(it.text) as unknown)).toEqual(
            objects.map((each) => JSON.parse(JSON.stringify(each)) as unknown),
          );
      }),
    );
  });

  it('have the number of their first line', () => {
    expect(valuesIn('{"a":1}\n\n{\n"b":2}\nwords').map((it) => it.line)).toEqual([1, 3, 5]);
  });

  it.each([
    ['{"a":1}\n{"b":', 'line 2 of the input is not JSON: the value has no end'],
    ['{"a":1}\n[{"b":2},', 'line 2 of the input is not JSON: the list has no end'],
    ['{"a":"x}', 'line 1 of the input is not JSON: a string has no end'],
  ])('are rejected: %j: %s', (text, message) => {
    expect(() => valuesIn(text)).toThrow(message);
  });
});
