/**
 * The servers that have begun to serve the app and have not stopped, as rows of the state topic. Only through them does an
 * erasure know of a server that fell silent before the erasing one started.
 */
import { ClientClosed } from '@odradek/client';
import type { Clock } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import type { RareWarnings } from '../rare-warnings.ts';
import { inTime } from '../waiting.ts';
import type { RoomLogs } from './room-logs.ts';
import { readRows } from './room-rows.ts';

/** A room of the state topic that no page can name. Its keys are the places of stores, so a restart replaces a row. */
const ROOM = '\u0000servers';
/** So long after an erasure has first missed a server, that one counts as stopped. */
const MISSED_MS_MAX = 3_600_000;
/** A start and a stop wait this long for their write, so a full disk holds up neither. */
const WRITE_MS = 500;

/** Where a server has its stores. */
export interface PlaceOfStores {
  /** For people. It is the same after a restart that finds the stores again. */
  readonly name: string;
  /** Whether this host can see that the stores at another server's place were deleted. */
  isDeleted?(name: string): boolean;
}

interface Row {
  readonly server: string;
  /** The id of the state topic. A move or a link copies the rows of servers that stay with the former cluster. */
  readonly log?: string;
  /** When an erasure first got no word from it. */
  readonly missedMs?: number;
}

export interface ListedServer extends Row {
  readonly place: string;
}

export interface ServerListParts {
  readonly serverId: string;
  /** Undefined for the server in a standalone broker: while that one is silent, nothing can be erased. */
  readonly place: PlaceOfStores | undefined;
  readonly logs: RoomLogs;
  readonly clock: Clock;
  readonly warnings: Pick<RareWarnings, 'warn'>;
}

const isOf = (stored: string, server: string): boolean =>
  (JSON.parse(stored) as Row).server === server;

export class ServerList {
  readonly #parts: ServerListParts;
  #phase: 'starting' | 'serving' | 'left' = 'starting';
  #entered: Promise<void> | undefined;

  constructor(parts: ServerListParts) {
    this.#parts = parts;
  }

  /** To be called when the state topic has been read. Never rejects. */
  async open(): Promise<void> {
    if (this.#phase === 'starting') this.#phase = 'serving';
    if (this.#parts.place === undefined) return;
    this.enterAgain();
    await inTime(this.#parts.clock, WRITE_MS, this.whenEntered()).catch(() => {});
  }

  /** Another server may have missed this one. */
  enterAgain(): void {
    if (this.#phase !== 'serving') return;
    this.#entered = undefined;
    this.whenEntered().catch((error: unknown) => {
      if (error instanceof ClientClosed) return;
      this.#parts.warnings.warn('pages wait until the server is noted in the state topic', {
        error,
      });
    });
  }

  whenEntered(): Promise<void> {
    return (this.#entered ??= this.#enter().catch((error: unknown) => {
      this.#entered = undefined;
      throw error;
    }));
  }

  /** Never rejects. If the row stays, the server counts as silent. */
  async leave(): Promise<void> {
    const { serverId, place, clock } = this.#parts;
    const wasServing = this.#phase === 'serving';
    this.#phase = 'left';
    if (place === undefined || !wasServing) return;
    const removed = this.#remove({ place: place.name, server: serverId });
    await inTime(clock, WRITE_MS, removed).catch(() => {});
  }

  /** Forgets those that count as stopped. */
  async others(): Promise<ListedServer[]> {
    const { serverId, place, logs, clock } = this.#parts;
    const { partition } = logs.state;
    const others: ListedServer[] = [];
    for (const { key, value } of await partition.whenSynced(() => readRows(partition, ROOM))) {
      const listed = { ...(JSON.parse(utf8Decode(value!)) as Row), place: key! };
      if (listed.server === serverId || listed.place === place?.name) continue;
      const isOverdue = clock.wallTimeMs() - (listed.missedMs ?? Infinity) > MISSED_MS_MAX;
      const isLeftBehind = (listed.log ?? partition.topicId) !== partition.topicId;
      if (isOverdue || isLeftBehind || place?.isDeleted?.(listed.place)) await this.#remove(listed);
      else others.push(listed);
    }
    return others;
  }

  /** Also adds a server that fell silent before it was in the list. */
  noteMissed({ place, server, missedMs }: ListedServer): Promise<void> {
    const { logs, clock } = this.#parts;
    const log = logs.state.partition.topicId;
    const row: Row = { server, log, missedMs: missedMs ?? Math.floor(clock.wallTimeMs()) };
    const text = JSON.stringify(row);
    return logs.changeState(ROOM, place, (stored) =>
      stored === undefined || (stored !== text && isOf(stored, server)) ? text : undefined,
    );
  }

  async #enter(): Promise<void> {
    const { serverId, place, logs } = this.#parts;
    if (place === undefined) return;
    const { partition } = logs.state;
    await partition.sync();
    const text = JSON.stringify({ server: serverId, log: partition.topicId } satisfies Row);
    await logs.changeState(ROOM, place.name, (stored) =>
      stored === text || this.#phase === 'left' ? undefined : text,
    );
  }

  /** Leaves alone the row of a later server at that place. */
  #remove({ place, server }: ListedServer): Promise<void> {
    return this.#parts.logs.changeState(ROOM, place, (stored) =>
      stored !== undefined && isOf(stored, server) ? null : undefined,
    );
  }
}
