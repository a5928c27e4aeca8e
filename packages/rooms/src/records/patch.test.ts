import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it } from 'vitest';
import { applyPatch } from './patch.ts';

const patched = (row: string, changed: string, removed: string[] = []): string =>
  utf8Decode(applyPatch(utf8Encode(row), utf8Encode(changed), removed));

describe('applyPatch', () => {
  it.each([
    ['{}', '{}', '{}'],
    [
      '{ "a" : 1e400 , "b":[{"c":"},\\":"}] }',
      '{"d":{}}',
      '{"a":1e400,"b":[{"c":"},\\":"}],"d":{}}',
    ],
    ['{"a":"\\\\","b":1}', '{"b":null}', '{"a":"\\\\","b":null}'],
    ['{"owner":1,"\\u006fwner":2}', '{"__proto__":3}', '{"owner":2,"__proto__":3}'],
  ])('merges %s and %s', (row, changed, merged) => {
    expect(patched(row, changed)).toBe(merged);
  });

  it('removes fields', () => {
    expect(patched('{"a":1,"b":2}', '{}', ['a', 'c'])).toBe('{"b":2}');
  });

  it.each(['[]', 'null', '1', '{"a":', ''])('refuses %j as a row and as a change', (text) => {
    expect(() => patched(text, '{}')).toThrow(SyntaxError);
    expect(() => patched('{}', text)).toThrow(SyntaxError);
  });
});
