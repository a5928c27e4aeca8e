/**
 * The demo application is a board of cards. This module lists the cards that were recently added, edited, moved or
 * deleted, including changes that have not reached the brokers yet or that the brokers refused.
 */
import type { Message } from '@odradek/client';
import { view } from '@odradek/state';
import type { StateBus, View } from '@odradek/state';
import type { ColumnId } from './columns.ts';
import { NAME_LENGTH_MAX, TEXT_LENGTH_MAX, boardTopic, parseId, toPart } from './parts.ts';

export interface Activity {
  readonly id: string;
  /** The id of the page that made the change. */
  readonly author: string;
  /** The name of the person. */
  readonly name: string;
  readonly card: string;
  /** The text of the card at that time. Empty if it is not known. */
  readonly text: string;
  /** The column to which the card was moved. */
  readonly column: ColumnId | undefined;
  readonly isDeletion: boolean;
  readonly atMs: number;
  readonly state: 'refused' | 'replicated' | 'waiting';
}

type Activities = readonly Activity[];
type Change = Pick<Message<string>, 'headers' | 'key' | 'timestampMs' | 'value'>;

export interface History {
  /** The latest first. */
  readonly activities: Activities;
  /** When each card got its first place, by the card's id. */
  readonly placedMs: Readonly<Record<string, number>>;
}

export const NO_HISTORY: History = { activities: [], placedMs: {} };

const ACTIVITIES_MAX = 30;

export class ActivityLog {
  readonly #view: View<History>;
  readonly #listeners = new Set<() => void>();
  readonly #openedMs = Date.now();
  #refused: Activities = [];
  #activities: Activities = [];
  #tookMs: ReadonlyMap<string, number> = new Map();

  constructor(bus: StateBus | Promise<StateBus>) {
    this.#view = view({
      bus,
      topic: boardTopic,
      initial: NO_HISTORY,
      reduce: withChange,
      onRefused: (change) => {
        const activity = toActivity(change, 'refused');
        if (activity === undefined) return;
        const placedMs = this.#view.getSnapshot().placedMs[activity.card] ?? Infinity;
        const isFirstPlace = activity.column !== undefined && activity.atMs <= placedMs;
        if (isFirstPlace) return;
        this.#refused = [activity, ...this.#refused].slice(0, ACTIVITIES_MAX);
        this.#changed();
      },
    });
    this.#view.subscribe(() => this.#changed());
  }

  /** The latest first. */
  readonly getSnapshot = (): Activities => this.#activities;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /** The time until this page has read the change. Undefined before that, and for changes that are older than the page. */
  tookMs({ id }: Activity): number | undefined {
    return this.#tookMs.get(id);
  }

  #changed(): void {
    const nowMs = Date.now();
    this.#activities = this.#refused.reduce(
      insertByTime<Activity>,
      this.#view.getSnapshot().activities,
    );
    this.#tookMs = new Map(
      this.#activities
        .filter(({ state, atMs }) => state === 'replicated' && atMs > this.#openedMs)
        .map(({ id, atMs }) => [id, this.#tookMs.get(id) ?? nowMs - atMs]),
    );
    for (const listener of [...this.#listeners]) listener();
  }
}

/**
 * A new card and a moved card both write a place. The record before it does not tell them apart: people write at the
 * same time, records are repeated, and compaction removes some. So a place is a move only if the card had another one.
 */
export function withChange(history: History, message: Change & Pick<Message, 'offset'>): History {
  const { activities, placedMs } = history;
  const activity = toActivity(message, message.offset < 0 ? 'waiting' : 'replicated');
  // A page sends a record again if it does not know whether the brokers have stored it.
  if (activity === undefined || activities.some(({ id }) => id === activity.id)) return history;
  const { card, column, isDeletion, atMs } = activity;
  if (column !== undefined && (placedMs[card] ?? atMs) === atMs)
    return { activities, placedMs: { ...placedMs, [card]: atMs } };
  const listed = [activity, ...activities].slice(0, ACTIVITIES_MAX);
  if (!isDeletion) return { activities: listed, placedMs };
  const { [card]: _deleted, ...others } = placedMs;
  return { activities: listed, placedMs: others };
}

function toActivity(message: Change, state: Activity['state']): Activity | undefined {
  const { key, value, headers, timestampMs: atMs } = message;
  const { card, kind } = parseId(key) ?? {};
  const part = toPart(message);
  const isDeletion = value === null;
  // A deleted card has two records.
  if (card === undefined || (isDeletion ? kind === 'place' : part === undefined)) return undefined;
  const header = (name: string): string => {
    const found = headers.find((each) => each.key === name)?.value;
    return found == null ? '' : new TextDecoder().decode(found);
  };
  return {
    id: `${key}/${atMs}`,
    author: header('author'),
    name: header('name').slice(0, NAME_LENGTH_MAX) || 'someone',
    card,
    text: part?.text ?? header('text').slice(0, TEXT_LENGTH_MAX),
    column: part?.place?.column,
    isDeletion,
    atMs,
    state,
  };
}

/** The list has the latest entry first. */
export function insertByTime<T extends { readonly atMs: number }>(
  list: readonly T[],
  entry: T,
): readonly T[] {
  const at = list.findIndex(({ atMs }) => atMs <= entry.atMs);
  return list.toSpliced(at < 0 ? list.length : at, 0, entry);
}
