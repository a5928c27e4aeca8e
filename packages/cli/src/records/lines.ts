import { joinedCopy } from '@odradek/ports/joined';

/**
 * Splits a byte stream into lines, and removes the line breaks. If the stream does not end with a line break, the
 * remaining bytes are a line, too. The bytes are not decoded.
 */
const LINE_FEED = 0x0a;
const RETURN = 0x0d;

/**
 * Lines end at a line feed. If `endsAtReturn` returns true, they also end at a carriage return, with or without a
 * line feed after it.
 */
export async function* linesOf(
  chunks: AsyncIterable<Uint8Array>,
  endsAtReturn: () => boolean = () => false,
): AsyncGenerator<readonly Uint8Array[], void, undefined> {
  let rest: Uint8Array[] = [];
  let isAfterReturn = false;
  for await (const chunk of chunks) {
    const lines: Uint8Array[] = [];
    const mayReturn = endsAtReturn();
    let start = 0;
    const endOf = (from: number): number => {
      const feed = chunk.indexOf(LINE_FEED, from);
      if (!mayReturn) return feed;
      const end = feed < 0 ? chunk.length : feed;
      const found = chunk.subarray(from, end).indexOf(RETURN);
      return found < 0 ? feed : from + found;
    };
    if (isAfterReturn && chunk[0] === LINE_FEED) start = 1;
    if (chunk.length > 0) isAfterReturn = false;
    for (let end = endOf(start); end >= 0; end = endOf(start)) {
      lines.push(joinedCopy([...rest, chunk.subarray(start, end)]));
      rest = [];
      start = end + 1;
      if (chunk[end] !== RETURN) continue;
      if (start === chunk.length) isAfterReturn = true;
      else if (chunk[start] === LINE_FEED) start += 1;
    }
    // A copy, because the source may reuse the memory of the chunk.
    if (start < chunk.length) rest.push(chunk.slice(start));
    if (lines.length > 0) yield lines;
  }
  if (rest.length > 0) yield [joinedCopy(rest)];
}

/** Returns the index of `part` in `bytes`, or -1. */
export function indexOfBytes(bytes: Uint8Array, part: Uint8Array): number {
  const [first] = part;
  if (first === undefined) return -1;
  for (let at = bytes.indexOf(first); at >= 0; at = bytes.indexOf(first, at + 1)) {
    if (part.every((byte, index) => bytes[at + index] === byte)) return at;
  }
  return -1;
}
