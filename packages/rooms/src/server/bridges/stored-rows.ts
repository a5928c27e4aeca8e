/** Reads the rows of a partition for a reconciliation. */
import { versionOf } from '@odradek/client/versions';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Effect, OutsideChange, StoredRow } from './api.ts';
import type { Source } from './chunks.ts';

/** Each pass over the index finds so many rows. */
const OFFSETS_MAX = 500_000;
const OFFSETS_PER_READ = 4000;
const PARALLEL_LOOKUPS = 32;

export async function* rowsOf(
  partition: FollowedPartition,
  { tag }: Source,
  count: number,
): AsyncGenerator<StoredRow[], void> {
  const { restarts, nextOffset: before } = partition;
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

interface Comparison {
  readonly room: string;
  readonly change: OutsideChange;
  effect: Effect;
}

/** Calls that come together share their reads, because one batch of the log has the rows of many rooms. */
export class RowComparer {
  readonly #gathering = new Map<FollowedPartition, { all: Comparison[][]; done: Promise<void> }>();

  async effectsOf(
    partition: FollowedPartition,
    room: string,
    changes: readonly OutsideChange[],
  ): Promise<Effect[]> {
    if (!this.#gathering.has(partition)) {
      const all: Comparison[][] = [];
      const done = Promise.resolve().then(() => {
        this.#gathering.delete(partition);
        return compare(partition, all.flat());
      });
      this.#gathering.set(partition, { all, done });
    }
    const gathered = this.#gathering.get(partition)!;
    const own = changes.map((change): Comparison => ({ room, change, effect: 'none' }));
    gathered.all.push(own.filter(({ change }) => !change.call && !change.isVoid));
    await gathered.done;
    return own.map(({ effect }) => effect);
  }
}

async function compare(partition: FollowedPartition, all: readonly Comparison[]): Promise<void> {
  const byOffset = new Map<number, Comparison[]>();
  const lookUp = async (it: Comparison): Promise<void> => {
    const { key, value } = it.change;
    const offset =
      key === null ? undefined : await partition.ask((index) => index.row(it.room, key));
    if (offset === undefined) it.effect = value === null ? 'none' : 'added';
    else if (value === null) it.effect = 'deleted';
    else {
      it.effect = 'changed';
      byOffset.set(offset, [...(byOffset.get(offset) ?? []), it]);
    }
  };
  for (let at = 0; at < all.length; at += PARALLEL_LOOKUPS)
    await Promise.all(all.slice(at, at + PARALLEL_LOOKUPS).map(lookUp));
  for await (const records of recordsAt(partition, Float64Array.from(byOffset.keys()).sort()))
    for (const record of records)
      for (const it of byOffset.get(record.offset)!)
        if (record.room === it.room && isSame(record, it.change)) it.effect = 'none';
}

const isSame = (row: LogRecord, { key, value, version }: OutsideChange): boolean =>
  row.key === key &&
  versionOf(row) === version &&
  row.value?.length === value!.length &&
  row.value.every((byte, at) => byte === value![at]);
