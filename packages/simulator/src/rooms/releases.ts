/**
 * The three versions of the simulated app. The second renames every field that has a number, and adds a required one
 * to messages. The third multiplies the numbers by ten, so a value that is lifted twice or never shows, and adds a topic.
 */
import { topic, type Migration, type Topic } from '@odradek/client';

export type Version = 1 | 2 | 3;
/** A value as some version stores it. */
export type Stored = Readonly<Record<string, unknown>>;

export interface Release {
  readonly version: Version;
  readonly messages: Topic<string, Stored>;
  readonly tasks: Topic<string, Stored | null>;
  readonly likes: Topic<string, Stored> | undefined;
}

const NUMBERS = ['number', 'count', 'd1', 'd2', 'd3', 'd4', 'd5'];
const PREFIX = 'new-';
const FACTOR = 10;

const rename = Object.fromEntries(NUMBERS.map((name) => [name, PREFIX + name]));
const convert = Object.fromEntries(
  NUMBERS.map((name) => [PREFIX + name, (number: number) => number * FACTOR]),
);

export function releaseOf(version: Version): Release {
  const versions = (...all: Migration[]): object =>
    version === 1
      ? {}
      : {
          version,
          migrate: Object.fromEntries(all.slice(0, version - 1).map((it, at) => [at + 2, it])),
        };
  return {
    version,
    messages: topic<string, Stored>('messages', {
      keep: 'forever',
      partitions: 2,
      ...versions({ rename, add: { channel: 'main' } }, { convert }),
    }),
    tasks: topic<string, Stored>('tasks', {
      keep: 'latest',
      merge: 'fields',
      partitions: 2,
      ...versions({ rename }, { convert }),
    }),
    likes: version === 3 ? topic<string, Stored>('likes', { keep: 'forever' }) : undefined,
  };
}

/** What a version stores for a value of the first. It does not use the migrations, so that it can check them. */
export function storedBy(version: number, value: object): Stored {
  if (version === 1) return value as Stored;
  const fields = Object.entries(value).map(([name, it]) =>
    typeof it === 'number' ? [PREFIX + name, version === 3 ? it * FACTOR : it] : [name, it],
  );
  return { ...Object.fromEntries(fields), ...('device' in value && { channel: 'main' }) };
}

/** The opposite of `storedBy`. Throws if the value is not one of that version. */
export function meaningOf<V>(version: number, stored: Stored): V {
  const fields = Object.entries(stored).flatMap(([name, it]) =>
    typeof it === 'number'
      ? [[name.replace(PREFIX, ''), version === 3 ? Math.round(it / FACTOR) : it]]
      : name === 'channel'
        ? []
        : [[name, it]],
  );
  const value = Object.fromEntries(fields) as object;
  const textOf = (it: object): string => String(Object.entries(it).sort());
  if (textOf(storedBy(version, value)) !== textOf(stored))
    throw new Error(`${JSON.stringify(stored)} is not of version ${version}`);
  return value as V;
}
