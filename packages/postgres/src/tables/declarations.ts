/**
 * What an app has said about its tables. The database stores one set of options for all who use it, so a preview, an earlier
 * version or a restore can change them. A *declaration* is what this process expects to find there for one topic.
 */
import type { AudienceKey } from './audience.ts';

/** The options that decide what an audience shows. */
export interface Definition extends AudienceKey {
  readonly version: number;
  readonly isExclusive: boolean;
  readonly room: string;
  readonly key: string;
  readonly value: string;
  /** When the call or migration that has set it ran, by the clock of the database. It also identifies that call. Earlier versions store none. */
  readonly setAtMs?: number | null | undefined;
  readonly searchPath?: string | undefined;
}

export interface StoredDefinition extends Definition {
  readonly isOfMigration: boolean;
}

export interface EndedAudience extends AudienceKey {
  /** False if the call has not found it. */
  readonly wasRemoved?: boolean;
}

export interface Declaration {
  /** When its last call ended, by the clock of the database. */
  readonly atMs: number;
  /** From `syncTable`. */
  readonly synced: readonly Definition[];
  /** From `unsyncTable`. */
  readonly ended: readonly EndedAudience[];
  /** The later declaration that this one has replaced, because no server wanted that any more (bridge/roll-call.ts). */
  readonly abandoned?: Declaration;
}

/** What has to change in the database for it to have the wanted audiences. */
export interface Differences {
  readonly missing: readonly Definition[];
  readonly unwanted: readonly AudienceKey[];
}

/** An expression for the `StoredDefinition`s of those audiences that meet a condition. */
export const definitionsWhere = (condition: string): string => `to_json(array(
  select json_build_object(
    'table_name', table_name, 'topic', topic, 'name', name, 'version', version, 'isExclusive', is_exclusive,
    'room', options -> 'room', 'key', options -> 'key', 'value', options -> 'value', 'isOfMigration', options ? 'isOfMigration',
    'setAtMs', options -> 'setAtMs', 'searchPath', search_path
  ) from odradek.audiences where ${condition}
))`;

export const keyOf = ({ table_name, topic, name }: AudienceKey): AudienceKey => ({
  table_name,
  topic,
  name,
});

export const isSameAudience = (a: AudienceKey, b: AudienceKey): boolean =>
  a.table_name === b.table_name && a.topic === b.topic && a.name === b.name;

export const isAmong = (all: readonly AudienceKey[], audience: AudienceKey): boolean =>
  all.some((it) => isSameAudience(it, audience));

const SHOWING = ['version', 'isExclusive', 'room', 'key', 'value'] as const;

export const showsSame = (a: Definition, b: Definition): boolean =>
  isSameAudience(a, b) && SHOWING.every((it) => a[it] === b[it]);

/** Equal for definitions that show the same. */
export const textOf = (definition: Definition): string =>
  JSON.stringify([keyOf(definition), ...SHOWING.map((it) => definition[it])]);

export const namedBy = ({ synced, ended }: Declaration): AudienceKey[] => [...synced, ...ended];

export const definitionIn = (
  { synced }: Declaration,
  audience: AudienceKey,
): Definition | undefined => synced.find((it) => isSameAudience(it, audience));

export function agreeOn(audience: AudienceKey, one: Declaration, other: Declaration): boolean {
  const [first, second] = [one, other].map((it) => definitionIn(it, audience));
  return first && second ? showsSame(first, second) : first === second;
}

/** Both lists are of one topic. Undefined if they agree. */
export function differencesOf(
  wanted: readonly Definition[],
  stored: readonly Definition[],
): Differences | undefined {
  const missing = wanted.filter((one) => !stored.some((it) => showsSame(it, one)));
  const unwanted = stored.filter((it) => !isAmong(wanted, it));
  return missing.length > 0 || unwanted.length > 0 ? { missing, unwanted } : undefined;
}

/** The declared audiences, and those of `others` that the declaration does not name. */
export function withDeclared(
  others: readonly Definition[],
  declaration: Declaration | undefined,
): Definition[] {
  const { synced = [], ended = [] } = declaration ?? {};
  return [...synced, ...others.filter((it) => !isAmong(synced, it) && !isAmong(ended, it))];
}

/** What one call of `syncTable` or `unsyncTable` has said. */
export interface Said {
  readonly atMs: number;
  readonly synced?: Definition;
  readonly ended: readonly EndedAudience[];
  /** The audiences of the topic after the call. */
  readonly present: readonly AudienceKey[];
}

export class Declarations {
  readonly #byTopic = new Map<string, Declaration>();
  /** Only what the calls of this process have said, without what it has taken over from later servers. */
  readonly #ownByTopic = new Map<string, Declaration>();
  /** The audiences for which this process has made its first call since a bridge last found its declaration in the log's claims. */
  #starting: AudienceKey[] = [];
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

  ownOf(topic: string): Declaration | undefined {
    return this.#ownByTopic.get(topic);
  }

  set(topic: string, declaration: Declaration): void {
    this.#byTopic.set(topic, declaration);
  }

  /** Whether this process has started with these options, and its log has not dealt with that yet. */
  isStartingWith(definition: Definition): boolean {
    const own = this.ownOf(definition.topic)?.synced ?? [];
    return isAmong(this.#starting, definition) && own.some((it) => showsSame(it, definition));
  }

  onClaimed(topic: string): void {
    this.#starting = this.#starting.filter((it) => it.topic !== topic);
  }

  clear(): void {
    this.#starting = [];
    this.#byTopic.clear();
    this.#ownByTopic.clear();
  }

  async during<T>(call: () => Promise<T>): Promise<T> {
    this.#runningCalls++;
    try {
      return await call();
    } finally {
      this.#runningCalls--;
    }
  }

  add(topic: string, said: Said): void {
    const own = this.ownOf(topic);
    const { synced } = said;
    if (synced && !(own && isAmong(namedBy(own), synced))) this.#starting.push(keyOf(synced));
    for (const all of [this.#byTopic, this.#ownByTopic])
      all.set(topic, withSaid(all.get(topic), said));
  }
}

function withSaid(
  earlier: Declaration | undefined,
  { atMs, synced, ended, present }: Said,
): Declaration {
  const before = earlier ?? { synced: [], ended: [] };
  const named = synced ? [synced, ...ended] : ended;
  const isUnnamed = (it: AudienceKey): boolean => !isAmong(named, it);
  // An audience takes the new name of its table when a call uses that name.
  const isRenamed = (it: Definition): boolean => it.name === synced?.name && !isAmong(present, it);
  return {
    atMs,
    synced: [
      ...before.synced.filter((it) => isUnnamed(it) && !isRenamed(it)),
      ...(synced ? [synced] : []),
    ],
    ended: [...before.ended.filter(isUnnamed), ...ended],
  };
}
