/** One table as a run of a mutation sees it: the stored rows, with the run's own changes on top. */
import { checkNoOptions } from '@odradek/ports/options';
import { SchemaMismatch, messageOf } from '@odradek/client/client-errors';
import { serdes } from '@odradek/client/serdes';
import { lifted, withVersion, type Valued } from '@odradek/client/versions';
import { RoomError } from '../client/errors.ts';
import type { QueryOptions } from '../queries/api.ts';
import { splitWith } from '../queries/relations/option.ts';
import type { LinkChecks } from '../queries/relations/steps.ts';
import { selectedOf } from '../queries/selected-rows.ts';
import { QUERY_OPTIONS } from '../queries/option-tables.ts';
import { selectionOf, type Selection } from '../queries/selection.ts';
import { keyInTable, splitName, storedKeyOf, tableOfKey } from '../queries/tables.ts';
import { withoutHidden } from '../records/hidden-fields.ts';
import { problemOfKey } from '../records/keys.ts';
import { applyPatch } from '../records/patch.ts';
import type { RefusalName } from '../wire/messages.ts';
import type { Mutation, TableTransaction } from './api.ts';
import { RowCodec } from './row-codec.ts';
import type { Steps } from './steps.ts';

export const CHANGED_ROWS_MAX = 1000;
const BYTES_PER_STEP = 512;

/** By stored keys. A `RoomError` refuses the call. After any other failure it has no verdict. */
export interface StoredRows {
  get(key: string): Promise<Valued | undefined> | Valued | undefined;
  /** The first rows of a selection that are not skipped, in any order. */
  select(
    selection: Selection,
    skipped: { has(key: string): boolean },
  ): Promise<ReadonlyMap<string, Valued>> | ReadonlyMap<string, Valued>;
  count(selection: Selection): Promise<number> | number;
  readonly links?: LinkChecks | undefined;
}

/** What the tables of one run share. */
export interface Run {
  readonly stored: StoredRows;
  readonly steps: Steps;
  readonly changes: Map<string, Uint8Array | null>;
  /** By stored key, the fields that an `update` has removed, or 'row' after a `delete`. */
  readonly removals: Map<string, readonly string[] | 'row'>;
}

/** `cause` is what `StoredRows` has thrown. */
export class ReadFailed extends Error {}

const refusal = (errorName: RefusalName, reason: string): RoomError =>
  new RoomError({ errorName, reason });

const removedIn = (fields: object): string[] =>
  Object.entries(fields).flatMap(([name, value]) => (value === undefined ? name : []));

async function reading<T>(read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    throw cause instanceof RoomError ? cause : new ReadFailed('', { cause });
  }
}

function migrated(table: Mutation['topic'], row: Valued): Uint8Array | null {
  try {
    return lifted(table, row).value;
  } catch (cause) {
    throw new SchemaMismatch(`a row of ${table.name} cannot be migrated`, { cause });
  }
}

async function merged(
  table: Mutation['topic'],
  row: Uint8Array,
  fields: object,
): Promise<Uint8Array> {
  let bytes: Uint8Array;
  try {
    bytes = applyPatch(row, serdes.json.serialize(fields), removedIn(fields));
  } catch (error) {
    throw refusal('InvalidRecord', `the fields cannot be merged: ${messageOf(error)}`);
  }
  await table.value.decode(bytes);
  return bytes;
}

/** Leaves out the fields that a view hides from a prediction, also after the run's own changes of the row. */
class ShownCodec extends RowCodec {
  readonly #table: Mutation['topic'];
  /** The stored rows that the run has read, if they have headers. */
  readonly #rows = new Map<string, Valued>();

  constructor(table: Mutation['topic']) {
    super(table.value);
    this.#table = table;
  }

  noteRead(key: string, row: Valued): void {
    if (row.headers.length > 0) this.#rows.set(key, row);
  }

  override decode(key: string, bytes: Uint8Array): Promise<unknown> {
    const row = this.#rows.get(key);
    const output = super.decode(key, bytes);
    return row ? output.then((it) => withoutHidden(it, row, this.#table)) : output;
  }
}

/** The reads of relations are parts of their query's step. */
const relatedIn =
  (run: Run) =>
  (of: object): TableTransaction<unknown> =>
    draftOf(of as Mutation['topic'], run, (_, read) => read());

/** `add` makes a step of each call. */
export function draftOf(
  table: Mutation['topic'],
  run: Run,
  add: Steps['add'] = (kind, work) => run.steps.add(kind, work),
): TableTransaction<unknown> {
  const { stored, steps, changes, removals } = run;
  const [, name] = splitName(table.name);
  const codec = new ShownCodec(table);

  /** A key often comes from a user, and must not lead into another table. */
  function checked(key: string): string {
    const storedKey = typeof key === 'string' && key ? storedKeyOf(name, key) : '';
    const problem = problemOfKey(storedKey);
    if (problem || tableOfKey(storedKey) !== name)
      throw refusal('InvalidRecord', problem ?? 'the key is that of a table');
    return storedKey;
  }

  /** The mutation's own change, or else the stored row in the table's version. */
  function current(key: string, row: Valued | undefined): Uint8Array | null {
    const changed = changes.get(key);
    steps.spend(((changed ?? row?.value)?.length ?? 0) / BYTES_PER_STEP);
    if (changed !== undefined || row === undefined) return changed ?? null;
    codec.noteRead(key, row);
    return migrated(table, row);
  }

  const storedRow = (key: string): Promise<Valued | undefined> => reading(() => stored.get(key));

  const bytesOf = async (key: string): Promise<Uint8Array | null> =>
    current(key, changes.has(key) ? undefined : await storedRow(key));

  function change(key: string, value: Uint8Array | null): void {
    steps.spend((value?.length ?? 0) / BYTES_PER_STEP);
    if (changes.set(key, value).size > CHANGED_ROWS_MAX)
      throw refusal(
        'RecordTooLarge',
        `a mutation may change ${CHANGED_ROWS_MAX} rows, which is a fixed limit: this one was stopped at row ${changes.size}`,
      );
  }

  function ownRows(): [string, Valued][] {
    const headers = withVersion([], table.version ?? 1);
    steps.spend(changes.size);
    return [...changes]
      .filter(([key]) => tableOfKey(key) === name)
      .map(([key, value]) => [key, { value, headers }]);
  }

  async function get(key: string): Promise<unknown> {
    const bytes = await bytesOf(key);
    return bytes === null ? undefined : codec.decode(key, bytes);
  }

  async function select(selection: Selection): Promise<ReturnType<typeof selectedOf>> {
    const others = await reading(() => stored.select(selection, changes));
    return selectedOf(table, selection, [...others, ...ownRows()]);
  }

  async function query(options?: unknown): Promise<Map<string, unknown>> {
    const [own, planFor] = splitWith(table, options);
    const selection = selectionOf(table, own, Infinity);
    const plan = planFor(selection);
    if (plan?.mismatch) throw new RangeError(plan.mismatch);
    const sieved = plan?.code.readSieved?.(plan, table, selection, select, relatedIn(run), stored);
    const rows = new Map<string, unknown>();
    for (const [key, row] of await (sieved ?? select(selection))) {
      steps.spend(1);
      rows.set(keyInTable(key), await codec.decode(key, current(key, row)!));
    }
    return plan?.code.readRelated(plan, rows, relatedIn(run), stored) ?? rows;
  }

  async function count(options?: QueryOptions): Promise<number> {
    const selection = selectionOf(table, options);
    let sum = await reading(() => stored.count(selection));
    for (const [key, row] of ownRows())
      sum +=
        selectedOf(table, selection, [[key, row]]).length -
        selectedOf(table, selection, [[key, await storedRow(key)]]).length;
    return sum;
  }

  async function set(key: string, value: unknown): Promise<void> {
    if (value == null) throw new SchemaMismatch('a row needs a value: use `delete`');
    change(key, await codec.encode(key, value));
  }

  async function update(key: string, fields: object): Promise<void> {
    const row = await bytesOf(key);
    if (row === null) throw refusal('RowMissing', 'the row does not exist any more');
    change(key, await codec.encode(key, fields, (input) => merged(table, row, input)));
    const earlier = removals.get(key) ?? [];
    if (earlier !== 'row') removals.set(key, [...new Set([...earlier, ...removedIn(fields)])]);
  }

  async function remove(key: string): Promise<void> {
    change(key, null);
    removals.set(key, 'row');
  }

  return {
    get: (key) => add('get', () => get(checked(key))),
    list: (...extra: unknown[]) =>
      add('list', () => {
        checkNoOptions('tx.list', extra[0], QUERY_OPTIONS, 'use tx.query to get only some rows');
        return query();
      }),
    query: (options?: unknown) => add('query', () => query(options)) as never,
    count: (options) => add('count', () => count(options)),
    set: (key, value) => add('write', () => set(checked(key), value)),
    update: (key, fields) => add('write', () => update(checked(key), fields)),
    delete: (key) => add('write', async () => remove(checked(key))),
  };
}
