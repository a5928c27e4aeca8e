/**
 * Warns of a query that compares a field with a type that no row has. This finds the mistake where no schema tells the
 * field's type. It cannot be an error, because the field may have several types and the first row of one may still come.
 */
import type { AnyTopic } from '../../app/rules.ts';
import { INDEX_TYPES, type IndexType } from '../../queries/field-types.ts';
import { comparisonsIn } from '../../queries/comparisons.ts';
import type { Selection } from '../../queries/selection.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Services } from '../services.ts';

/** For each table, the pairs of a type and an indexed field that some row has had. These need no further look. */
const seenByTable = /*@__PURE__*/ new WeakMap<AnyTopic, Set<string>>();

export function warnOfAbsentTypes(
  { warnings }: Services,
  partition: FollowedPartition,
  room: string,
  table: AnyTopic,
  selection: Selection,
): void {
  if (!seenByTable.has(table)) seenByTable.set(table, new Set());
  const seen = seenByTable.get(table)!;
  for (const { field, type, prefix } of comparisonsIn(selection)) {
    if (type === 'null' || seen.has(`${type} ${field}`)) continue;
    const isHeld = (candidate: IndexType): boolean | undefined =>
      partition.peek(({ indexes }) => {
        if (!indexes.has(selection) || !indexes.isBuilt(room, selection)) return undefined;
        const digit = INDEX_TYPES.indexOf(candidate);
        const ofType: Selection = {
          ...selection,
          prefixes: undefined,
          filter: undefined,
          ranges: [[prefix + digit, prefix + (digit + 1)]],
        };
        return indexes.count(room, ofType, { count: 1 }).count > 0;
      });
    const isFound = isHeld(type);
    if (isFound) {
      seen.add(`${type} ${field}`);
      continue;
    }
    const held = INDEX_TYPES.filter((it) => it !== 'null' && it !== type && isHeld(it));
    if (isFound === false && held.length > 0)
      warnings.warn(
        'a query compares a field with a type that none of its rows has, so it finds nothing',
        { topic: table.name, room, field, queried: type, held: held.join(' and ') },
        table.name,
      );
    // No row has this type, so none is left to compare the later fields with.
    return;
  }
}
