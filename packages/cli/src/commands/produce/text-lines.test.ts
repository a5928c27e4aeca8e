/** Tests how the command `odradek` splits its input into lines of text, in different encodings. */
import { describe, expect, it } from 'vitest';
import { textLinesOf } from './text-lines.ts';

/** Yields the input one byte at a time, so that the bytes of one character arrive separately. */
async function* cut(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (const byte of bytes) yield Uint8Array.of(byte);
}
async function linesIn(...parts: readonly Uint8Array[]): Promise<readonly string[]> {
  const lines: string[] = [];
  for await (const some of textLinesOf(cut(Buffer.concat(parts))))
    lines.push(...some.map((line) => Buffer.from(line).toString()));
  return lines;
}
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

describe('lines of text', () => {
  it('are decoded from UTF-8 and UTF-16 with a byte order mark, as PowerShell writes them', async () => {
    const text = 'Bücher\r\n🙂\r\n';
    const lines = ['Bücher', '🙂'];
    expect(await linesIn(Uint8Array.of(0xff, 0xfe), utf16(text))).toEqual(lines);
    expect(await linesIn(Uint8Array.of(0xfe, 0xff), utf16(text).swap16())).toEqual(lines);
    expect(await linesIn(Uint8Array.of(0xef, 0xbb, 0xbf), Buffer.from(text))).toEqual(lines);
  });

  it('are unchanged without a byte order mark', async () => {
    expect(await linesIn(Buffer.from('a\r\nb'))).toEqual(['a\r', 'b']);
    expect(await linesIn(Buffer.from('x'))).toEqual(['x']);
    expect(await linesIn()).toEqual([]);
  });

  it.each([
    ['text in Windows-1252', Buffer.from('one\nB\xfccher\n', 'latin1'), 'line 2 of the input'],
    ['UTF-16 without a byte order mark', utf16('one\ntwo\n'), 'UTF-16 without'],
    ['a gzip file', Buffer.from([0x1f, 0x8b, 8, 0, 0x0a]), 'gzip'],
    ['text in Shift_JIS', Buffer.from([0x83, 0x65, 0x83, 0x58, 0x83, 0x67]), 'Shift_JIS'],
  ])('are rejected if the input is %s', async (_, bytes, message) => {
    await expect(linesIn(bytes)).rejects.toThrow(message);
  });
});
