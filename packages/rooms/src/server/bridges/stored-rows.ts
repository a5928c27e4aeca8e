/** Reads the rows of a partition for a reconciliation. */
import { versionOf } from '@odradek/client/versions';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Effect, OutsideChange, StoredRow } from './api.ts';
import { tagOf } from './chunks.ts';

/** Each pass over the index finds so many rows. */
const OFFSETS_MAX = 500_000;
const OFFSETS_PER_READ = 4000;

export async function* rowsOf(
  partition: FollowedPartition,
  source: string,
  count: number,
): AsyncGenerator<StoredRow[], void> {
  const { restarts, nextOffset: before } = partition;
  const tag = tagOf(source);
  const rows: StoredRow[] = [];
  for (let after: number | undefined = -1; after !== undefined;) {
    const range = { after, before };
    const offsets: Float64Array = await partition.ask((index) => index.allRows(range, OFFSETS_MAX));
    for await (const records of recordsAt(partition, offsets)) {
      for (const { room, key, group } of records)
        rows.push({ room, key: key!, isOfTable: group?.table === tag });
      while (rows.length >= count) yield rows.splice(0, count);
    }
    after = offsets[OFFSETS_MAX - 1];
  }
  if (partition.restarts !== restarts)
    throw new Error(`the log of ${partition.client.topic} was replaced while its rows were read`);
  if (rows.length > 0) yield rows;
}

async function* recordsAt(
  partition: FollowedPartition,
  offsets: Float64Array,
): AsyncGenerator<LogRecord[], void> {
  for (let at = 0; at < offsets.length;) {
    const read = await partition.readSome([...offsets.subarray(at, at + OFFSETS_PER_READ)]);
    at += read.count;
    yield read.records;
  }
}

export async function effectsOf(
  partition: FollowedPartition,
  room: string,
  changes: readonly OutsideChange[],
): Promise<Effect[]> {
  const effects: Effect[] = [];
  const compared = new Map<number, number[]>();
  for (const [at, { key, value, call, isVoid }] of changes.entries()) {
    const offset = key === null ? undefined : await partition.ask((index) => index.row(room, key));
    if (call || isVoid) effects.push('none');
    else if (offset === undefined) effects.push(value === null ? 'none' : 'added');
    else if (value === null) effects.push('deleted');
    else {
      effects.push('changed');
      compared.set(offset, [...(compared.get(offset) ?? []), at]);
    }
  }
  for await (const records of recordsAt(partition, Float64Array.from(compared.keys()).sort()))
    for (const record of records)
      for (const at of compared.get(record.offset)!)
        if (record.room === room && isSame(record, changes[at]!)) effects[at] = 'none';
  return effects;
}

const isSame = (row: LogRecord, { key, value, version }: OutsideChange): boolean =>
  row.key === key &&
  versionOf(row) === version &&
  row.value?.length === value!.length &&
  row.value.every((byte, at) => byte === value![at]);
