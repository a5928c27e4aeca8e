/** What an app says about a table. */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { AnyTopic } from '@odradek/rooms';
import { splitName, storedKeyOf } from '@odradek/rooms/bridges';
import { keyIn } from './identity.ts';

/** The options of `syncTable`. `room`, `key` and `value` are SQL expressions over the table's columns. They may read other tables. */
export interface TableOptions {
  /** A topic with `keep: 'latest'`, or one of its tables. */
  readonly topic: AnyTopic;
  /** Such as `'team/' || team_id`. A row for which it is null is in no room. */
  readonly room: string;
  /** Unique within a room. `id` by default. */
  readonly key?: string;
  /** Such as `jsonb_build_object('title', title)`. By default all columns, which every reader of the room then sees. */
  readonly value?: string;
  /** Tells a second audience of the same table and topic from changed options. */
  readonly name?: string;
  /** Only the database fills this topic or table, so a reconciliation deletes every other row of it. */
  readonly exclusive?: boolean;
  /** Reconciles the topic also if nothing has changed. */
  readonly copy?: boolean;
}

/** The options without the topic's code. */
export interface PlainOptions {
  readonly topic: string;
  readonly version: number;
  readonly name: string;
  readonly room: string;
  readonly key?: string | undefined;
  readonly value?: string | undefined;
  readonly isExclusive: boolean;
}

const OPTIONS: OptionTable<TableOptions> = {
  topic: 'any',
  room: 'any',
  key: 'string',
  value: 'string',
  name: 'any',
  exclusive: 'any',
  copy: 'truthy',
  '*': 'refused',
};

export function checkTableOptions(options: TableOptions): void {
  checkOptions('syncTable', options, OPTIONS);
  if (options.topic?.keep !== 'latest')
    throw new RangeError("`topic` must be a result of table(), or of topic() with keep: 'latest'");
  if (typeof options.room !== 'string')
    throw new RangeError("`room` must be an SQL expression, such as 'team/' || team_id");
  if (typeof (options.name ?? '') !== 'string') throw new RangeError('`name` must be a string');
  if (typeof (options.exclusive ?? false) !== 'boolean')
    throw new RangeError('`exclusive` must be true or false');
}

/** The database knows only topics. An audience for a table has that table in front of its name and its keys. */
export function plainOf({
  topic: into,
  name,
  room,
  key,
  value,
  exclusive,
}: TableOptions): PlainOptions {
  const [topic, table] = splitName(into.name);
  return {
    ...{ topic, version: into.version ?? 1, name: storedKeyOf(table, name ?? '') },
    ...{
      room,
      key: table ? keyIn(table, key ?? 'id') : key,
      value,
      isExclusive: exclusive ?? false,
    },
  };
}
