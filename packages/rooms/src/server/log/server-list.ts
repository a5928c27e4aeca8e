/**
 * The servers that have begun to serve the app, as rows of the state topic. Only through them does an erasure know of a
 * server that fell silent before the erasing one started, or that has stopped and left its stores behind.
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
/** Each deploy on new machines adds stopped servers, and only an erasure removes them. */
const STOPPED_MAX = 100;

const STOPPED =
  'a stopped server may still have the erased data, until it runs again. If it never will, delete its data folder';

/** Where a server has its stores. */
export interface PlaceOfStores {
  /** For people. It is the same after a restart that finds the stores again. */
  readonly name: string;
  /** Whether the stores go when the server stops. */
  readonly isTemporary?: boolean;
  /** Whether this host can see that the stores at another server's place were deleted. */
  isDeleted?(name: string): boolean;
}

interface Row {
  readonly server: string;
  /** The id of the state topic. A move or a link copies the rows of servers that stay with the former cluster. */
  readonly log?: string;
  /** When an erasure first got no word from it. */
  readonly missedMs?: number;
  readonly stoppedMs?: number;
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
    const { place, clock } = this.#parts;
    const wasServing = this.#phase === 'serving';
    this.#phase = 'left';
    if (place === undefined || !wasServing) return;
    await inTime(clock, WRITE_MS, this.#noteStop(place)).catch(() => {});
  }

  /** For an erasure: the servers that it has to ask. It warns once of each that has stopped, and forgets those. */
  async others(): Promise<ListedServer[]> {
    const { place, logs, clock, warnings } = this.#parts;
    const { topicId } = logs.state.partition;
    const others: ListedServer[] = [];
    for (const listed of await this.#readOthers()) {
      const isLeftBehind = (listed.log ?? topicId) !== topicId;
      const isOverdue = clock.wallTimeMs() - (listed.missedMs ?? Infinity) > MISSED_MS_MAX;
      const hasStopped = isOverdue || listed.stoppedMs !== undefined;
      const isGone = isLeftBehind || place?.isDeleted?.(listed.place);
      if (hasStopped && !isGone) warnings.warn(STOPPED, { place: listed.place }, listed.place);
      if (hasStopped || isGone) await this.#remove(listed);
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

  async #readOthers(): Promise<ListedServer[]> {
    const { serverId, place, logs } = this.#parts;
    const { partition } = logs.state;
    const rows = await partition.whenSynced(() => readRows(partition, ROOM));
    return rows
      .map(({ key, value }) => ({ ...(JSON.parse(utf8Decode(value!)) as Row), place: key! }))
      .filter((it) => it.server !== serverId && it.place !== place?.name);
  }

  async #noteStop({ name, isTemporary }: PlaceOfStores): Promise<void> {
    const { serverId: server, logs, clock } = this.#parts;
    if (isTemporary) return this.#remove({ place: name, server });
    const log = logs.state.partition.topicId;
    const row: Row = { server, log, stoppedMs: Math.floor(clock.wallTimeMs()) };
    await logs.changeState(ROOM, name, (stored) =>
      stored !== undefined && isOf(stored, server) ? JSON.stringify(row) : undefined,
    );
    const stopped = (await this.#readOthers()).filter((it) => it.stoppedMs !== undefined);
    stopped.sort((one, other) => other.stoppedMs! - one.stoppedMs!);
    for (const oldest of stopped.slice(STOPPED_MAX - 1)) await this.#remove(oldest);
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
