/** Applies an update of single fields to a row, also if the two have different versions. Pages and servers agree on it. */
import { serdes } from '@odradek/client/serdes';
import { changesTo, lifted, versionOf, withChanges, withVersion } from '@odradek/client/versions';
import type { Valued, Versioned } from '@odradek/client/versions';
import { applyPatch, applySetPatch, fieldsOf, joinFields } from './patch.ts';

export interface Update extends Valued {
  readonly removed: readonly string[];
}

/**
 * The result has the later version of the two, so pages of that version can still read it. It has the update's headers.
 * Throws if the row or the update is not a JSON object, or cannot be lifted.
 */
export function updatedRow(
  topic: Versioned & { readonly hasSets?: boolean },
  row: Valued | undefined,
  update: Update,
): Valued {
  const version = Math.max(versionOf(update), row ? versionOf(row) : 1);
  const { value: changed, removed } = liftedUpdate(topic, update, version);
  const before = row?.value && withTextsOf(row.value, lifted(topic, row, version).value!);
  return {
    value: topic.hasSets
      ? applySetPatch(before, changed!, removed)
      : applyPatch(before!, changed!, removed),
    headers: version === 1 ? update.headers : withVersion(update.headers, version),
  };
}

export function liftedUpdate(topic: Versioned, update: Update, to: number): Update {
  const from = versionOf(update);
  if (from === to) return update;
  let fields: object = {
    ...(serdes.json.deserialize(update.value!) as object),
    ...Object.fromEntries(update.removed.map((name) => [name, undefined])),
  };
  for (let next = from + 1; next <= to; next++) {
    const changes = changesTo(topic, next);
    fields = withChanges(fields, changes) as object;
    if (changes.update) fields = changes.update(fields);
    else if (changes.value)
      throw new RangeError(`the migration of ${topic.name} to version ${next} has no \`update\``);
  }
  return {
    value: withTextsOf(update.value!, serdes.json.serialize(fields)),
    headers: withVersion(update.headers, to),
    removed: Object.entries(fields).flatMap(([name, it]) => (it === undefined ? name : [])),
  };
}

/** A field that the migrations have left alone keeps its text, also a number that JavaScript would round. */
function withTextsOf(before: Uint8Array, after: Uint8Array): Uint8Array {
  if (before === after) return after;
  const fields = fieldsOf(after);
  for (const [name, text] of fieldsOf(before))
    if (fields.get(name) === JSON.stringify(JSON.parse(text))) fields.set(name, text);
  return joinFields(fields);
}
