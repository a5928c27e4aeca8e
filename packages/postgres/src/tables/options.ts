/** What an app says about a table. */
import type { AnyTopic } from '@odradek/rooms';
import { checkNames } from '../option-names.ts';

/** The options of `syncTable`. `room`, `key` and `value` are SQL expressions over the table's columns. They may read other tables. */
export interface TableOptions {
  /** A topic with `keep: 'latest'`. */
  readonly topic: AnyTopic;
  /** Such as `'team/' || team_id`. A row for which it is null is in no room. */
  readonly room: string;
  /** Unique within a room. `id` by default. */
  readonly key?: string;
  /** Such as `jsonb_build_object('title', title)`. By default all columns, which every reader of the room then sees. */
  readonly value?: string;
  /** Tells a second audience of the same table and topic from changed options. */
  readonly name?: string;
  /** Only tables fill this topic, so a reconciliation deletes every other row. */
  readonly exclusive?: boolean;
  /** Reconciles the topic also if nothing has changed. */
  readonly copy?: boolean;
}

export interface Expressions {
  readonly room: string;
  readonly key: string;
  readonly value: string;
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

const OPTIONS = ['topic', 'room', 'key', 'value', 'name', 'exclusive', 'copy'];

export function checkTableOptions(options: TableOptions): void {
  checkNames(options, OPTIONS);
  if (options.topic?.keep !== 'latest')
    throw new RangeError("`topic` must be a result of topic(), with keep: 'latest'");
  if (typeof options.room !== 'string')
    throw new RangeError("`room` must be an SQL expression, such as 'team/' || team_id");
  if (typeof (options.name ?? '') !== 'string') throw new RangeError('`name` must be a string');
  if (typeof (options.exclusive ?? false) !== 'boolean')
    throw new RangeError('`exclusive` must be true or false');
}

export function plainOf({ topic, name, room, key, value, exclusive }: TableOptions): PlainOptions {
  return {
    ...{ topic: topic.name, version: topic.version ?? 1, name: name ?? '' },
    ...{ room, key, value, isExclusive: exclusive ?? false },
  };
}
