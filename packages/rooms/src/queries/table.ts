import type { Format, ReceivedAs, SentAs } from '@odradek/client';
import { topic as describe, TOPIC_OPTIONS } from '@odradek/client/topic';
import { checkOptions, pickOptions, type OptionTable } from '@odradek/ports/options';
import { rowsIn } from '../client/front/queries/table-rows.ts';
import type { Indexes, IndexesWithPaths, Table, TableOptions, UntypedRow } from './api.ts';
import { wholeTable } from './selection.ts';
import { TABLE_NAME, joinName } from './tables.ts';
import { nameOf } from './virtual-topic.ts';

/**
 * Describes a further kind of rows in a topic, with its own schema, version, indexes and rules. One mutation can change
 * all tables of a topic. List it in the app's `topics`, and use it wherever a room takes a topic of rows.
 *
 * @throws RangeError when the name or an option is invalid
 */
export function table<
  const V extends Format,
  const I extends Indexes<SentAs<V> | ReceivedAs<V>> = {},
>(
  topic: Table['topic'],
  name: string,
  options: TableOptions<I> & { readonly value: V },
): Table<SentAs<V>, ReceivedAs<V>, I>;
/** Describes a table whose rows have no type, with an index over a path or over words. */
export function table<Name extends string, Field extends string>(
  topic: Table['topic'],
  name: string,
  options: TableOptions & { readonly indexes: IndexesWithPaths<Name, Field> },
): Table<unknown, unknown>;
/** Describes a table whose rows have no type, with indexes over plain fields. */
export function table<Name extends string, Field extends string, V = UntypedRow<Field>>(
  topic: Table['topic'],
  name: string,
  options: TableOptions & { readonly indexes: Readonly<Record<Name, readonly Field[]>> },
): Table<V, V, Indexes<V>>;
/** Describes a table by the type of its rows. Nothing checks the values at run time. */
export function table<V = unknown>(
  topic: Table['topic'],
  name: string,
  options?: TableOptions<Indexes<V>>,
): Table<V, V, Indexes<V>>;
export function table(topic: Table['topic'], name: string, options: TableOptions = {}): Table {
  checkOptions('table', options, tableOptions());
  if (topic?.keep !== 'latest' || 'topic' in topic || !name?.match?.(TABLE_NAME))
    throw new RangeError(
      `a table needs a topic with keep: 'latest', and a name of 1 to 64 letters, digits, "_", "." or "-"`,
    );
  const described = describe(joinName(topic.name, name), {
    ...pickOptions(options, TOPIC_OPTIONS),
    keep: 'latest',
  });
  const followedAs = nameOf(topic.name, wholeTable(name));
  const result = { ...described, topic, events: !!options.events, followedAs, rowsIn };
  // As with mutations, the topic brings the code to its views.
  const { tables = new Map() } = topic as { tables?: Map<string, unknown> };
  Object.assign(topic, { tables: tables.set(name, result), rowsIn });
  return result as Table;
}

/** A table also takes the options of `topic()` that its type leaves out. */
const tableOptions = (): OptionTable<TableOptions> => ({ ...TOPIC_OPTIONS, events: 'truthy' });
