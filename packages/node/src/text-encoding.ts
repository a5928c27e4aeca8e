/**
 * Decodes text files in UTF-8 or UTF-16. UTF-16 is supported because the operator `>` of Windows PowerShell writes
 * files in this encoding. A file in UTF-16 must begin with a byte order mark. In UTF-8, the mark is optional. If a file
 * has another encoding, decoding fails with an error that says which encoding the file probably has.
 */

interface Encoding {
  readonly name: 'utf-8' | 'utf-16le' | 'utf-16be';
  /** The length of the byte order mark, which is not part of the text. */
  readonly markBytes: number;
}

export const MARK_BYTES_MAX = 3;

export function encodingOf([first, second, third]: Uint8Array): Encoding {
  if (first === 0xff && second === 0xfe) return { name: 'utf-16le', markBytes: 2 };
  if (first === 0xfe && second === 0xff) return { name: 'utf-16be', markBytes: 2 };
  const isMarked = first === 0xef && second === 0xbb && third === 0xbf;
  return { name: 'utf-8', markBytes: isMarked ? 3 : 0 };
}

/** Decodes a whole file. Throws an Error that names the likely encoding if the file is not valid. */
export function decodeText(bytes: Uint8Array): string {
  const { name, markBytes } = encodingOf(bytes);
  const text = bytes.subarray(markBytes);
  try {
    const decoded = new TextDecoder(name, { fatal: true, ignoreBOM: true }).decode(text);
    if (!isUnmarkedUtf16(text)) return decoded;
  } catch {
    // The error is thrown below.
  }
  throw new Error(`it is not UTF-8: it looks like ${looksLike(text)}`);
}

/** Whether almost every other byte is zero, as in Latin text in UTF-16 without its byte order mark. */
export function isUnmarkedUtf16(bytes: Uint8Array): boolean {
  const zeros = [0, 0];
  for (let at = 0; at < bytes.length; at += 1) if (bytes[at] === 0) zeros[at & 1]! += 1;
  const half = Math.floor(bytes.length / 2);
  return half > 1 && Math.max(...zeros) > half * 0.9 && Math.min(...zeros) === 0;
}

/** Names the likely encoding of bytes that are not UTF-8, for an error message. */
export function looksLike(bytes: Uint8Array): string {
  if (bytes[0] === 0x1f && bytes[1] === 0x8b) return 'a gzip file: decompress it first';
  if (isUnmarkedUtf16(bytes)) return 'UTF-16 without a byte order mark';
  // Western text has at most two letters beyond ASCII in a row. Of the characters 0x80 to 0x9f it only has dashes,
  // quotation marks and a few others.
  const runs =
    Buffer.from(bytes)
      .toString('latin1')
      .match(/[\x80-\xff]+/g) ?? [];
  const isWestern = runs.every((run) => /^[\x80\x85\x91-\x97\xa0-\xff]{1,2}$/.test(run));
  return isWestern
    ? 'Windows-1252, an older encoding of Windows'
    : 'one of the older encodings, such as Windows-1251, Shift_JIS or GBK';
}
