/**
 * A *patch* makes the text of a relation's summary from the one before it, so that a change sends only the links that it touches.
 * It is the value of a summary's record as a JSON list, and that record has the time of the whole summary.
 */

/** Each part is a new text, or a range of the former one. */
export type Patch = readonly (string | readonly [from: number, to: number])[];

/** Each link is a list, so each piece has about one. Any other cuts would be right, too. */
const piecesOf = (text: string): string[] => text.split(/(?=\[)/);

export function patchOf(before: string, after: string): Patch {
  // Most changes are in one place, so it first leaves out what both have in front and at the end.
  const shorter = Math.min(before.length, after.length);
  let front = 0;
  let end = 0;
  while (front < shorter && before[front] === after[front]) front++;
  while (front + end < shorter && before.at(-1 - end) === after.at(-1 - end)) end++;
  const middleOf = (text: string): string[] => piecesOf(text.slice(front, text.length - end));
  const starts = new Map<string, number>();
  let length = front;
  for (const piece of middleOf(before)) {
    starts.set(piece, length);
    length += piece.length;
  }
  const patch: (string | [number, number])[] = [[0, front]];
  for (const piece of middleOf(after)) {
    const from = starts.get(piece);
    const last = patch.at(-1);
    if (from === undefined) patch.push(piece);
    else if (Array.isArray(last) && last[1] === from) last[1] += piece.length;
    else patch.push([from, from + piece.length]);
  }
  return [...patch, [before.length - end, before.length]];
}

export const patched = (before: string, patch: Patch): string =>
  patch.map((part) => (typeof part === 'string' ? part : before.slice(...part))).join('');
