/**
 * What an app has said about its tables. The database stores one set of options for all who use it, so a preview, an earlier
 * version or a restore can change them. A *declaration* is what this process expects to find there for one topic.
 */
import { tableOfKey } from '@odradek/rooms/bridges';
import type { AudienceKey } from './audience.ts';

/** The options that decide what an audience shows. */
export interface Definition extends AudienceKey {
  readonly version: number;
  readonly isExclusive: boolean;
  readonly room: string;
  readonly key: string;
  readonly value: string;
}

export interface StoredDefinition extends Definition {
  readonly isOfMigration: boolean;
}

export interface Declaration {
  /** When its last call ended, by the clock of the database. */
  readonly atMs: number;
  /** From `syncTable`. */
  readonly synced: readonly Definition[];
  /** From `unsyncTable`. */
  readonly ended: readonly AudienceKey[];
  /** Audiences that the app has not named, but has found when it started, or that a migration has added. */
  readonly inherited: readonly AudienceKey[];
}

/** What has to change in the database for a declaration to hold. */
export interface Differences {
  readonly missing: readonly Definition[];
  readonly unwanted: readonly AudienceKey[];
}

/** An expression for the `StoredDefinition`s of those audiences that meet a condition. */
export const definitionsWhere = (condition: string): string => `to_json(array(
  select json_build_object(
    'table_name', table_name, 'topic', topic, 'name', name, 'version', version, 'isExclusive', is_exclusive,
    'room', options -> 'room', 'key', options -> 'key', 'value', options -> 'value', 'isOfMigration', options ? 'isOfMigration'
  ) from odradek.audiences where ${condition}
))`;

export const NOW_MS = '(1000 * extract(epoch from clock_timestamp()))::float8';

export const keyOf = ({ table_name, topic, name }: AudienceKey): AudienceKey => ({
  table_name,
  topic,
  name,
});

export const isSameAudience = (a: AudienceKey, b: AudienceKey): boolean =>
  a.table_name === b.table_name && a.topic === b.topic && a.name === b.name;

export const isAmong = (all: readonly AudienceKey[], audience: AudienceKey): boolean =>
  all.some((it) => isSameAudience(it, audience));

const showsSame = (a: Definition, b: Definition): boolean =>
  isSameAudience(a, b) &&
  (['version', 'isExclusive', 'room', 'key', 'value'] as const).every((it) => a[it] === b[it]);

/** `stored` has the audiences of the declaration's topic. Undefined if the declaration holds. */
export function differencesOf(
  { synced, ended, inherited }: Declaration,
  stored: readonly StoredDefinition[],
): Differences | undefined {
  const missing = synced.filter((wanted) => !stored.some((it) => showsSame(it, wanted)));
  // Another table of the same topic may be the business of another part of the app.
  const isStranger = (it: StoredDefinition): boolean =>
    !it.isOfMigration &&
    !isAmong([...synced, ...inherited], it) &&
    synced.some(({ name }) => tableOfKey(name) === tableOfKey(it.name));
  const unwanted = stored.filter((it) => isAmong(ended, it) || isStranger(it));
  return missing.length > 0 || unwanted.length > 0 ? { missing, unwanted } : undefined;
}

/** What one call of `syncTable` or `unsyncTable` has said. */
export interface Said {
  readonly atMs: number;
  readonly synced?: Definition;
  readonly ended: readonly AudienceKey[];
  /** The audiences of the topic after the call. */
  readonly present: readonly AudienceKey[];
}

export class Declarations {
  readonly #byTopic = new Map<string, Declaration>();
  #runningCalls = 0;

  get topics(): string[] {
    return [...this.#byTopic.keys()];
  }

  /** While this is true, the database may have options that are about to be declared. */
  get isChanging(): boolean {
    return this.#runningCalls > 0;
  }

  get(topic: string): Declaration | undefined {
    return this.#byTopic.get(topic);
  }

  set(topic: string, declaration: Declaration): void {
    this.#byTopic.set(topic, declaration);
  }

  clear(): void {
    this.#byTopic.clear();
  }

  async during<T>(call: () => Promise<T>): Promise<T> {
    this.#runningCalls++;
    try {
      return await call();
    } finally {
      this.#runningCalls--;
    }
  }

  add(topic: string, { atMs, synced, ended, present }: Said): void {
    const before = this.get(topic) ?? { synced: [], ended: [], inherited: present.map(keyOf) };
    const named = synced ? [synced, ...ended] : ended;
    const isUnnamed = (it: AudienceKey): boolean => !isAmong(named, it);
    // An audience takes the new name of its table when a call uses that name.
    const isRenamed = (it: Definition): boolean =>
      it.name === synced?.name && !isAmong(present, it);
    this.set(topic, {
      atMs,
      synced: [
        ...before.synced.filter((it) => isUnnamed(it) && !isRenamed(it)),
        ...(synced ? [synced] : []),
      ],
      ended: [...before.ended.filter(isUnnamed), ...ended],
      inherited: before.inherited.filter(isUnnamed),
    });
  }
}
