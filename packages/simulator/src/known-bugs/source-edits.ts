/**
 * Applies text edits to source code in order to insert a deliberate bug (see known-bug.ts). The simulator then runs the
 * edited code, and must find the bug.
 */
import type { SourceEdit } from './known-bug.ts';

export function applyEdits(source: string, edits: readonly SourceEdit[]): string {
  let edited = source;
  for (const edit of edits) {
    const count = occurrencesOf(edit.find, edited);
    if (count !== 1)
      throw new Error(`${edit.file} has ${count} times, and not once: ${edit.find.trim()}`);
    edited = edited.replace(patternOf(edit.find), () => edit.replace);
  }
  return edited;
}

export const occurrencesOf = (find: string, source: string): number =>
  [...source.matchAll(patternOf(find))].length;

/** The formatter may break a line elsewhere when the code around it changes. */
const patternOf = (find: string): RegExp =>
  new RegExp(
    find
      .trim()
      .split(/\s+/)
      .map((word) => word.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
      .join('\\s+'),
    'g',
  );
