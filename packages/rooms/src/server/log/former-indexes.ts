/**
 * Tells an index or a table that a deploy has removed from one that a deploy is about to bring. A page that asks for the
 * first is outdated, and a page that asks for the second only has to wait. Each server notes at its start what its app has,
 * in one row of the state topic.
 */
import { changesTo } from '@odradek/client/versions';
import { utf8Decode } from '@odradek/protocol/core';
import type { AnyTopic } from '../../app/rules.ts';
import { isTable } from '../../app/tables.ts';
import { ClientClosed } from '@odradek/client';
import type { RareWarnings } from '../rare-warnings.ts';
import type { RoomLogs } from './room-logs.ts';

/** A room of the state topic that no page can name. */
const ROOM = '\u0000indexes';
const KEY = 'declared';
/** Of the names that the app lacks, the row keeps the latest. */
const FORMER_MAX = 500;

/** A result of `nameOf`, with the version of its table and the last server that has started with it. */
type Declaration = readonly [name: string, version: number, serverId: string];

/** Without fields it stands for the table. */
const nameOf = (table: string, fields: readonly string[]): string => table + JSON.stringify(fields);

export interface FormerIndexesParts {
  readonly logs: RoomLogs;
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

  /** `tables` are the app's topics and tables. */
  constructor(tables: readonly AnyTopic[], parts: FormerIndexesParts) {
    this.#tables = tables;
    this.#parts = parts;
  }

  /** To be called when the state topic has been read. It does not wait for its write, so a full disk holds up no start. */
  open(): void {
    const { logs, warnings, serverId } = this.#parts;
    this.#earlier = new Set(this.#stored().map(([name]) => name));
    const own = this.#tables.flatMap((table) =>
      [...(isTable(table) ? [[]] : []), ...Object.values(table.indexes ?? {})].map(
        (fields): Declaration => [nameOf(table.name, fields), table.version ?? 1, serverId],
      ),
    );
    if (own.length === 0) return;
    const names = new Set(own.map(([name]) => name));
    const next = (stored = '[]'): string | undefined => {
      const others = (JSON.parse(stored) as Declaration[]).filter(([name]) => !names.has(name));
      const text = JSON.stringify([...others.slice(-FORMER_MAX), ...own]);
      return text === stored ? undefined : text;
    };
    logs.changeState(ROOM, KEY, next).catch((error: unknown) => {
      if (error instanceof ClientClosed) return;
      warnings.warn("the app's indexes cannot be noted, so pages may not learn of their removal", {
        error,
      });
    });
  }

  /** Takes an index that the app lacks, or without fields a table. False if in doubt. */
  isGone(table: string, fields: readonly string[]): boolean {
    const name = nameOf(table, fields);
    const described = this.#tables.find((it) => it.name === table);
    const declared = this.#stored().find(([other]) => other === name);
    // Earlier releases have noted nothing.
    if (declared === undefined)
      return described !== undefined && hasMigratedAway(described, fields);
    const [, version, serverId] = declared;
    const isNewer = described !== undefined && version > (described.version ?? 1);
    return this.#earlier.has(name) && !isNewer && !this.#parts.heardIds().includes(serverId);
  }

  #stored(): Declaration[] {
    const { partition } = this.#parts.logs.state;
    const value = partition.peek(({ rows }) => rows.get(ROOM, KEY))?.record.value;
    return value ? (JSON.parse(utf8Decode(value)) as Declaration[]) : [];
  }
}

/** Whether a migration has renamed or removed one of the fields, and no later one has brought it back. */
function hasMigratedAway(table: AnyTopic, fields: readonly string[]): boolean {
  const away = new Set<string>();
  for (let to = 2; to <= (table.version ?? 1); to++) {
    const { rename = {}, add = {}, remove = [] } = changesTo(table, to);
    for (const name of Object.keys(rename)) away.add(name);
    for (const name of [...Object.values(rename), ...Object.keys(add)]) away.delete(name);
    for (const name of remove) away.add(name);
  }
  return fields.some((name) => away.has(name));
}
