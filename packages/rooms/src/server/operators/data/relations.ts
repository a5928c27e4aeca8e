/** Finds the fields that hold keys of other rows: those that `childOf` declares, and those that a sample of rows suggests. */
import { indexOfChildren } from '../../../app/ancestry.ts';
import { parentLinkOf } from '../../../app/child-of.ts';
import type { AnyTopic } from '../../../app/rules.ts';
import type { RelationDescription } from '../../../operator/data/api.ts';
import { wholeTable } from '../../../queries/selection.ts';
import { keyInTable, splitName } from '../../../queries/tables.ts';
import { KEY_BYTES_MAX } from '../../../records/keys.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import { parentKeyOf } from '../../admission/parent-rows.ts';
import { IndexCursor } from '../../log/index-cursor.ts';
import { isObject } from './requests.ts';
import type { RoomTable } from './room-table.ts';
import { tablesIn } from './tables.ts';
import { storedValueOf } from './values.ts';

/** At each end of a table. */
const SAMPLED_ROWS = 16;
const FIELDS_MAX = 64;
const VALUES_PER_FIELD = 6;
/** Such a value is a key of many tables by chance. */
const SMALL_INTEGER = /^-?\d{1,9}$/;

export async function findRelations({
  services: { app },
  partition,
  room,
  topic,
}: RoomTable): Promise<Record<string, RelationDescription[]>> {
  if (!partition.hasRows) return { [topic]: [] };
  const tables = tablesIn(app, [topic]);
  const relationsOf = async (store: RoomStore, child: AnyTopic): Promise<RelationDescription[]> => {
    const link = parentLinkOf(app.rulesOf(room)?.view?.get(child.name));
    const relations = link ? [relationOf(child, link.field, link.parent)] : [];
    for (const [field, values] of await store.step(() => sampleOf(store, room, child))) {
      if (field === link?.field) continue;
      const candidates = await store.step(() =>
        tables.filter((it) => hasMostKeys(store, room, it, values)),
      );
      const parent = chooseParent(child, field, values, candidates);
      if (parent) relations.push(relationOf(child, field, parent));
    }
    return relations;
  };
  const all: [string, RelationDescription[]][] = [];
  for (const child of tables)
    all.push([child.name, await partition.ask((store) => relationsOf(store, child))]);
  return Object.fromEntries(all);
}

function relationOf(child: AnyTopic, field: string, parent: AnyTopic): RelationDescription {
  const fields = indexOfChildren(child, field);
  const index = Object.keys(child.indexes ?? {}).find((name) => child.indexes![name] === fields);
  return { field, parentTable: parent.name, index };
}

/** Some different values of each field that could be keys. */
function sampleOf(store: RoomStore, room: string, table: AnyTopic): Map<string, string[]> {
  const all = wholeTable(splitName(table.name)[1]);
  const rows = [false, true].flatMap((isDescending) => [
    ...new IndexCursor(room, { ...all, isDescending }).read(store, SAMPLED_ROWS).rows,
  ]);
  const sample = new Map<string, string[]>();
  for (const { row } of rows) {
    const { value } = storedValueOf(table, row);
    for (const [field, held] of Object.entries(isObject(value) ? value : {}).slice(0, FIELDS_MAX)) {
      const text = typeof held === 'string' || Number.isInteger(held) ? String(held) : '';
      const isOwnKey =
        text === keyInTable(row.key!) && (!SMALL_INTEGER.test(text) || field === 'id');
      if (text === '' || text.length > KEY_BYTES_MAX || isOwnKey) continue;
      if (!sample.has(field) && sample.size < FIELDS_MAX) sample.set(field, []);
      const values = sample.get(field);
      if (values && values.length < VALUES_PER_FIELD && !values.includes(text)) values.push(text);
    }
  }
  return sample;
}

/** Not all are needed, because a parent may have been deleted. */
function hasMostKeys(
  { rows }: RoomStore,
  room: string,
  parent: AnyTopic,
  values: readonly string[],
): boolean {
  const keys = values.flatMap((key) => parentKeyOf({ parent, field: 'key' }, { key }) ?? []);
  return 2 * keys.filter((key) => rows.get(room, key, true) !== undefined).length > values.length;
}

/** The same for `categories`, `categoryId` and `category_id`. */
const stemOf = (name: string): string =>
  name
    .replace(/(_id|_key|Id|ID|Key)$/, '')
    .toLowerCase()
    .replaceAll(/[^a-z\d]/g, '')
    .replace(/(ies|ie|y|s?es|se?|e)$/, '');

function chooseParent(
  child: AnyTopic,
  field: string,
  values: readonly string[],
  candidates: readonly AnyTopic[],
): AnyTopic | undefined {
  const stem = stemOf(field);
  const named = candidates.find((it) => {
    const ofTable = stemOf(it.name.split('/').at(-1)!);
    return (ofTable !== '' && stem.endsWith(ofTable)) || (it === child && stem === 'parent');
  });
  if (named !== undefined) return named;
  if (!values.every((it) => SMALL_INTEGER.test(it)))
    return candidates.length === 1 ? candidates[0] : undefined;
  // An index alone would also fit a priority or a position.
  const isLikeKey = /(_id|Id|ID)$/.test(field) && indexOfChildren(child, field) !== undefined;
  const others = candidates.filter((it) => it !== child);
  return isLikeKey && others.length === 1 ? others[0] : undefined;
}
