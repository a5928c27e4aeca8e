/** Under a view, a mutation keeps the stored fields that the schema does not know, as a user's own write does. */
import type { Valued } from '@odradek/client/versions';
import type { AnyTopic } from '../../../app/rules.ts';
import { applyPatch, joinFields } from '../../../records/patch.ts';
import type { Origin } from '../gate.ts';
import { UnknownFields } from '../keep-unknown.ts';
import { knownRowOf, type KnownRow } from '../known-row.ts';

/** `content` is valid, and replaces `stored`. The fields in `removed` stay out, because the mutation has named them. */
export function withUnknownFieldsOf(
  origin: Origin,
  table: AnyTopic,
  content: Valued,
  stored: Valued,
  removed: readonly string[],
): Valued {
  let row: KnownRow;
  try {
    row = knownRowOf(table, stored);
  } catch {
    // Of a row that does not fit the schema, nobody can tell which fields are unknown.
    return content;
  }
  if (row.bytes === row.whole) return content;
  const whole = removed.length === 0 ? row.whole : applyPatch(row.whole, joinFields([]), removed);
  return new UnknownFields(origin, table, { ...row, whole }).putInto(content);
}
