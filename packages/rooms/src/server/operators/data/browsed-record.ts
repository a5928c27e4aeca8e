/** Turns a stored record into what the data browser shows. */
import { messageOf } from '@odradek/ports/errors';
import type { AnyTopic } from '../../../app/rules.ts';
import type { BrowsedRecord } from '../../../operator/data/api.ts';
import { keyInTable } from '../../../queries/tables.ts';
import { editOf } from '../../../records/changes.ts';
import { hiddenNamesOf } from '../../../records/hidden-fields.ts';
import { shapeOf } from '../../../records/json.ts';
import { decodeOwnValue } from '../../../records/own-value.ts';
import { fieldsOf } from '../../../records/patch.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { inTime } from '../../waiting.ts';
import { VALUE_BYTES_MAX, VALUE_DEPTH_MAX, isObject } from './requests.ts';
import { isOfOperator } from './edit-key.ts';
import type { RoomTable } from './room-table.ts';
import { REASON_LENGTH_MAX, type Seen } from './rule-trial.ts';
import { shortened, storedValueOf, type StoredValue } from './values.ts';

/** Larger values are shortened. */
const BYTES_MAX = { listed: 4096, whole: VALUE_BYTES_MAX };
type Extent = keyof typeof BYTES_MAX;

/** Both are undefined unless the record is an edited event. */
export function lastEditOf(record: LogRecord): Pick<BrowsedRecord, 'editedMs' | 'editOffset'> {
  const [editedMs, editOffset] = editOf(record)?.split('@').map(Number) ?? [];
  return { editedMs, editOffset };
}

export const shownKeyOf = ({ partition }: RoomTable, { key }: LogRecord): string | null =>
  partition.hasRows ? keyInTable(key!) : key;

export async function browsedRecord(
  place: RoomTable,
  record: LogRecord,
  extent: Extent,
  seen?: Seen,
): Promise<BrowsedRecord> {
  const { offset, timestampMs, author } = record;
  const stored = storedValueOf(place.table, record);
  const problem = stored.problem ?? (await problemWithSchema(place, stored.bytes));
  const hidden =
    seen?.shown && problem !== undefined
      ? hiddenBySchema(place.table)
      : seen && seen.shown !== record && hiddenPartOf(place.table, stored, seen, extent);
  return {
    key: shownKeyOf(place, record),
    offset,
    timestampMs,
    author,
    ...(isOfOperator(record) && { isOfOperator: true }),
    ...lastEditOf(record),
    ...fitted(stored, extent),
    version: place.table.version ?? 1,
    problem: problem?.slice(0, REASON_LENGTH_MAX),
    ...(hidden && { hidden }),
  };
}

const hiddenBySchema = ({ name }: AnyTopic): BrowsedRecord['hidden'] => ({
  verdict: {
    rule: `the schema of ${name}`,
    outcome: 'refused',
    reason: 'the server sends this record, but a page with this schema leaves it out',
  },
});

function fitted(
  { value, bytes }: StoredValue,
  extent: Extent,
): Pick<BrowsedRecord, 'value' | 'isShortened'> {
  if (bytes === null) return { value };
  const fits =
    bytes.length <= BYTES_MAX[extent] &&
    (typeof value !== 'object' || shapeOf(bytes).depth <= VALUE_DEPTH_MAX);
  return fits ? { value } : shortened(value);
}

async function problemWithSchema(
  { services, table }: RoomTable,
  bytes: Uint8Array | null,
): Promise<string | undefined> {
  try {
    const output = bytes && decodeOwnValue(table.value, bytes, true);
    if (output instanceof Promise)
      await inTime(services.clock, services.app.limits.ruleTimeoutMs, output);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

const textsOf = ({ value, bytes }: StoredValue): ReadonlyMap<string, string> =>
  isObject(value) ? fieldsOf(bytes!) : new Map();

function hiddenPartOf(
  table: AnyTopic,
  stored: StoredValue,
  { shown, verdict }: Seen,
  extent: Extent,
): BrowsedRecord['hidden'] {
  if (shown === undefined) return { verdict };
  const seen = storedValueOf(table, shown);
  const seenTexts = textsOf(seen);
  const differing = [...textsOf(stored)]
    .filter(([name, text]) => seenTexts.get(name) !== text)
    .map(([name]) => name);
  const fields = [...new Set([...differing, ...hiddenNamesOf(shown)])];
  return fields.length === 0 ? undefined : { verdict, fields, seen: fitted(seen, extent).value };
}
