/**
 * Tells an index or a table that a deploy has removed from one that a deploy is about to bring. A page that asks for the
 * first is outdated, and a page that asks for the second only has to wait. Each server notes at its start what its app has,
 * in one row of the state topic.
 */
import { changesTo } from '@odradek/client/versions';
import type { Clock } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import type { AnyTopic } from '../../app/rules.ts';
import { isTable } from '../../app/tables.ts';
import { ClientClosed } from '@odradek/client';
import { jsonSchemaOf } from '../../queries/field-types.ts';
import { hashOfText } from '../../records/digest.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import type { RoomLogs } from './room-logs.ts';

/** A room of the state topic that no page can name. */
const ROOM = '\u0000indexes';
const KEY = 'declared';
/** Of the names that the app lacks, the row keeps the latest. */
const FORMER_MAX = 500;
/** The row describes so many of the last starts. */
const STARTS_MAX = 250;
/** Other servers answer the first message of a new one within this time. */
const LISTENING_MS = 2000;
/** The name of a declaration that describes a start. In place of a version, it has a hash of all names of that app. */
const START = '';

/** A result of `nameOf`, with the version of its table and the last server that has started with it. */
type Declaration = readonly [name: string, version: number, serverId: string];

/** Without fields it stands for the table. */
const nameOf = (table: string, fields: readonly string[]): string => table + JSON.stringify(fields);

export interface FormerIndexesParts {
  readonly logs: RoomLogs;
  readonly clock: Clock;
  readonly warnings: RareWarnings;
  /** Empty for a server that never has another beside it, so that it need not write the row at each start. */
  readonly serverId: string;
  /** The other servers that run. */
  readonly heardIds: () => readonly string[];
}

export class FormerIndexes {
  readonly #tables: readonly AnyTopic[];
  readonly #parts: FormerIndexesParts;
  /** What servers had declared before this one started. */
  #earlier = new Set<string>();
  /** The hash of the names of this server's app. */
  #hash = 0;
  #openedMs = Infinity;

  /** `tables` are the app's topics and tables. */
  constructor(tables: readonly AnyTopic[], parts: FormerIndexesParts) {
    this.#tables = tables;
    this.#parts = parts;
  }

  /** To be called when the state topic has been read. It does not wait for its write, so a full disk holds up no start. */
  open(): void {
    const { logs, clock, warnings, serverId } = this.#parts;
    this.#earlier = new Set(this.#stored().map(([name]) => name));
    const own = this.#tables.flatMap((table) =>
      [...(isTable(table) ? [[]] : []), ...Object.values(table.indexes ?? {})].map(
        (fields): Declaration => [nameOf(table.name, fields), table.version ?? 1, serverId],
      ),
    );
    const names = new Set(own.map(([name]) => name));
    this.#hash = hashOfText([...names].sort().join());
    this.#openedMs = clock.monotonicMs();
    if (own.length === 0 && this.#earlier.size === 0) return;
    const start: Declaration[] = serverId === '' ? [] : [[START, this.#hash, serverId]];
    const next = (stored = '[]'): string | undefined => {
      const all = JSON.parse(stored) as Declaration[];
      const starts = [...all.filter(([name]) => name === START), ...start].slice(-STARTS_MAX);
      const others = all.filter(([name]) => name !== START && !names.has(name));
      const text = JSON.stringify([...starts, ...others.slice(-FORMER_MAX), ...own]);
      return text === stored ? undefined : text;
    };
    logs.changeState(ROOM, KEY, next).catch((error: unknown) => {
      if (error instanceof ClientClosed) return;
      warnings.warn("the app's indexes cannot be noted, so pages may not learn of their removal", {
        error,
      });
    });
  }

  /** Whether the answers of `isGone` stay as they are until the next deploy. */
  get isSettled(): boolean {
    return !this.#mayBeInDeploy(this.#stored());
  }

  /** Takes an index that the app lacks, or without fields a table. False if in doubt. */
  isGone(table: string, fields: readonly string[]): boolean {
    const name = nameOf(table, fields);
    const described = this.#tables.find((it) => it.name === table);
    const stored = this.#stored();
    if (this.#mayBeInDeploy(stored)) return false;
    const declared = stored.find(([other]) => other === name);
    // Earlier releases have noted nothing.
    if (declared === undefined)
      return described !== undefined && hasMigratedAway(described, fields);
    const [, version] = declared;
    const isNewer = described !== undefined && version > (described.version ?? 1);
    return this.#earlier.has(name) && !isNewer;
  }

  /** False only if all running servers are known to have the indexes and tables of this one. */
  #mayBeInDeploy(stored: readonly Declaration[]): boolean {
    const { clock, serverId, heardIds } = this.#parts;
    if (serverId !== '' && clock.monotonicMs() - this.#openedMs < LISTENING_MS) return true;
    const alike = stored.filter(([name, hash]) => name === START && hash === this.#hash);
    return heardIds().some((heard) => !alike.some(([, , id]) => id === heard));
  }

  #stored(): Declaration[] {
    const { partition } = this.#parts.logs.state;
    const value = partition.peek(({ rows }) => rows.get(ROOM, KEY))?.record.value;
    return value ? (JSON.parse(utf8Decode(value)) as Declaration[]) : [];
  }
}

/** Whether a migration has renamed or removed one of the fields, and neither a later one nor the schema has brought it back. */
function hasMigratedAway(table: AnyTopic, fields: readonly string[]): boolean {
  const away = new Set<string>();
  for (let to = 2; to <= (table.version ?? 1); to++) {
    const { rename = {}, add = {}, remove = [] } = changesTo(table, to);
    for (const name of Object.keys(rename)) away.add(name);
    for (const name of [...Object.values(rename), ...Object.keys(add)]) away.delete(name);
    for (const name of remove) away.add(name);
  }
  const isDeclared = (name: string): boolean =>
    jsonSchemaOf(table.value)?.properties?.[name] !== undefined;
  return fields.some((name) => away.has(name) && !isDeclared(name));
}
