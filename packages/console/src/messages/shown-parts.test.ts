import { describe, expect, it } from 'vitest';
import { AT_FIRST, ON_REQUEST, copiedText, shownHeaders, shownText } from './shown-parts.ts';

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
const nested = (depth: number, inner = ''): string =>
  `${'['.repeat(depth)}${inner}${']'.repeat(depth)}`;

describe('the text of a key or a value', () => {
  it('is hardly longer than deeply nested JSON, and is the same JSON', () => {
    const json = nested(5_000, '1,2');
    const { format, text } = shownText(bytesOf(json), 'auto', AT_FIRST);
    expect(format).toBe('json');
    expect(text.length).toBeLessThan(2 * json.length);
    expect(text.replaceAll(/\s/g, '')).toBe(json);
  });

  it('is not indented if that would make too many lines', () => {
    const json = nested(30, `${'1,'.repeat(100_000)}1`);
    expect(shownText(bytesOf(json), 'json', ON_REQUEST).text === json).toBe(true);
  });

  it('has a limited length, and stays text if the limit cuts a character', () => {
    const { format, text, isCut } = shownText(bytesOf('€'.repeat(400_000)), 'auto', ON_REQUEST);
    expect([format, text.length, isCut]).toEqual(['text', Math.floor(ON_REQUEST.bytes / 3), true]);
  });

  it('has a limited number of lines', () => {
    const { text, isCut } = shownText(bytesOf('\n'.repeat(60_000)), 'auto', AT_FIRST);
    expect([text.length, isCut]).toEqual([AT_FIRST.lines, true]);
  });

  it('is copied whole', () => {
    const length = ON_REQUEST.bytes + 1;
    expect(copiedText(bytesOf('x'.repeat(length)), 'auto')).toHaveLength(length);
    expect(copiedText(new Uint8Array(length).fill(0x9f), 'auto') === '9f'.repeat(length)).toBe(
      true,
    );
  });
});

describe('the headers of a record', () => {
  it('are shown whole if they are few and small', () => {
    const headers = [
      { key: 'a', value: bytesOf('b') },
      { key: 'c', value: null },
    ];
    expect(shownHeaders(headers, AT_FIRST)).toEqual({
      lines: [
        { key: 'a', value: 'b' },
        { key: 'c', value: 'null' },
      ],
      isCut: false,
    });
  });

  it.each([
    ['very many of them', Array.from({ length: 100_000 }, () => ({ key: '', value: null }))],
    ['huge keys', [{ key: 'k'.repeat(1_000_000), value: bytesOf('v') }]],
    [
      'huge values',
      Array.from({ length: 50 }, () => ({ key: 'k', value: bytesOf('v'.repeat(60_000)) })),
    ],
  ])('are cut if there are %s', (_, headers) => {
    const { lines, isCut } = shownHeaders(headers, AT_FIRST);
    expect(isCut).toBe(true);
    expect(lines.length).toBeLessThanOrEqual(AT_FIRST.headers);
    expect(JSON.stringify(lines).length).toBeLessThan(AT_FIRST.bytes + 100);
  });
});
