/** How far a handler has come in one partition, and who works on it. It is a row of the state topic. */
import { bytesToHex } from '@noble/hashes/utils.js';
import type { Random } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import { PROGRESS_ROOM } from '../log/handler-rows.ts';
import { mayHaveMovedSince } from '../log/lineage.ts';
import type { Place } from '../log/log-port.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import { offsetOfLeap } from './leaps.ts';
import type { LogEnds } from './log-ends.ts';
import type { CheckedHandler } from '../../app/rules.ts';
import { storingTopicOf } from '../../app/tables.ts';

/** A server with a newer version of the app writes here to ask a holder for its claim. The keys are those of the progress. */
const REQUESTS_ROOM = '\u0000handovers';
const SHELF_ID_BYTES = 8;

/** Where the versions are kept that a handler with `previous` was given (log/given-versions.ts). */
export interface Shelf {
  readonly name: string;
  /** False if the handler has run without `previous` before, and so has had versions that nobody has kept. */
  readonly isWhole: boolean;
}

export interface Progress {
  readonly topicId: string;
  /** The records below are handled, except those in `open`. */
  readonly next: number;
  readonly open: readonly number[];
  /** Those in `open` for which the handler gets the present value. */
  readonly retried?: readonly number[] | undefined;
  /** The timestamp of the first in `open`. */
  readonly oldestMs?: number | undefined;
  /** What the handler has yet to get was written after this time, or before the handler began. */
  readonly sinceMs?: number | undefined;
  /** Set if rooms wait for a newer version of the topic: the lowest that helps, and how many of `open` are theirs. */
  readonly parked?:
    | { readonly version: number; readonly rooms: number; readonly writes: number }
    | undefined;
  /** Where the handler has begun. 0 after it has taken over a backlog. */
  readonly start?: number | undefined;
  /** What it had already handled when it went back to that backlog. */
  readonly handled?:
    | { readonly from: number; readonly until: number; readonly except: readonly number[] }
    | undefined;
  readonly shelf?: Shelf | undefined;
  /** Set while a handler with `previous` has yet to look for the removals that the log has lost. */
  readonly hasGaps?: true | undefined;
  /** Set while a server works. It writes the row again and again to show that it lives. */
  readonly holder?: string | undefined;
  /** The holder has given up its claim because a newer server has asked for it. */
  readonly isOffered?: true | undefined;
  /** Counts the writes of the row. */
  readonly revision: number;
}

export function newShelf(topic: string, random: Random, isWhole: boolean): Shelf {
  return { name: `${topic}/${bytesToHex(random.bytes(SHELF_ID_BYTES))}`, isWhole };
}

export function firstProgress(
  { from, previous, topic }: CheckedHandler,
  { topicId, logStart, nextOffset }: LogEnds,
  random: Random,
): Omit<Progress, 'revision'> {
  const next = from === 'earliest' ? logStart : nextOffset;
  const shelf = previous ? newShelf(storingTopicOf(topic).name, random, true) : undefined;
  return { topicId, next, open: [], start: next, shelf };
}

/** Counts offsets, so it includes the servers' marks. */
export function backlogOf(progress: Progress | undefined, partition: LogEnds | undefined): number {
  if (progress === undefined) return 0;
  const { nextOffset = 0, logStart = 0 } = partition ?? {};
  return progress.open.length + Math.max(0, nextOffset - Math.max(progress.next, logStart));
}

export const isHandled = ({ handled }: Progress, offset: number): boolean =>
  handled !== undefined &&
  offset >= handled.from &&
  offset < handled.until &&
  !handled.except.includes(offset);

const parse = (text: string | null | undefined): Progress | undefined =>
  text ? (JSON.parse(text) as Progress) : undefined;

export class ProgressRow {
  /** What this server has last read or stored. */
  latest: Progress | undefined;
  readonly #logs: RoomLogs;
  readonly #key: string;

  constructor(logs: RoomLogs, handler: string, { topic, partition }: Place) {
    this.#logs = logs;
    this.#key = `${handler}/${topic}/${partition}`;
  }

  /** As far as this server has read the state topic. */
  async read(): Promise<Progress | undefined> {
    const row = await this.#logs.state.partition.row(PROGRESS_ROOM, this.#key);
    const stored = parse(row?.value && utf8Decode(row.value));
    // A handler that has not worked yet has no `sinceMs`, and neither has one of an earlier release.
    this.latest = stored && { sinceMs: stored.oldestMs ?? row!.timestampMs, ...stored };
    return this.latest;
  }

  /** When it was stored, if the app may have moved since. */
  async storedMsBeforeMove(): Promise<number | undefined> {
    const { state } = this.#logs;
    const row = await state.partition.row(PROGRESS_ROOM, this.#key);
    return row && (await mayHaveMovedSince(state, row.offset)) ? row.timestampMs : undefined;
  }

  /** Whether a link has brought the row here. */
  async isFromBeforeLeap(): Promise<boolean> {
    const { partition } = this.#logs.state;
    const row = await partition.row(PROGRESS_ROOM, this.#key);
    return row !== undefined && row.offset < ((await offsetOfLeap(partition)) ?? 0);
  }

  /** Returns what it has stored. Undefined if the row is not `expected` any more. */
  replace(
    expected: Progress | undefined,
    content: Omit<Progress, 'revision'>,
  ): Promise<Progress | undefined> {
    return this.change((stored) => (stored?.revision === expected?.revision ? content : undefined));
  }

  /** Undefined leaves the row. */
  async change(
    next: (stored: Progress | undefined) => Omit<Progress, 'revision'> | undefined,
  ): Promise<Progress | undefined> {
    let progress: Progress | undefined;
    await this.#logs.changeState(PROGRESS_ROOM, this.#key, (text) => {
      const stored = parse(text);
      const content = next(stored);
      progress = content && { ...content, revision: (stored?.revision ?? 0) + 1 };
      return progress && JSON.stringify(progress);
    });
    this.latest = progress ?? this.latest;
    return progress;
  }

  async remove(): Promise<void> {
    for (const room of [REQUESTS_ROOM, PROGRESS_ROOM])
      await this.#logs.changeState(room, this.#key, (text) =>
        text === undefined ? undefined : null,
      );
  }

  async requestClaim(): Promise<void> {
    await this.#logs.changeState(REQUESTS_ROOM, this.#key, () => '{}');
  }

  /** Returns a function that removes the listener. */
  listen(to: 'changes' | 'requests', listener: () => void): () => void {
    const room = to === 'changes' ? PROGRESS_ROOM : REQUESTS_ROOM;
    return this.#logs.state.partition.listen(room, {
      onRecord: ({ key }) => key === this.#key && listener(),
    });
  }
}
