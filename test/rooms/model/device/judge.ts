/**
 * Judges renders by the history. The rows on a device differ in age, so each row is judged by itself: it has a *floor*, the
 * earliest moment that fits all that was shown of it so far. A render must show each row as it was at its floor or later.
 */
import { KEYS, answerTo, changed, compare, matches } from './history.ts';
import type { Change, History, Job, Question, Row } from './history.ts';

export class Floors {
  readonly #moments = new Map<string, number>();

  of(key: string): number {
    return this.#moments.get(key) ?? 0;
  }

  raise(key: string, moment: number): void {
    this.#moments.set(key, Math.max(moment, this.of(key)));
  }

  raiseTo(other: Floors): this {
    for (const [key, moment] of other.#moments) this.raise(key, moment);
    return this;
  }
}

/** What a tab has shown, or what the storage has had the time to save of that. */
export class Knowledge {
  /** From the rows that were shown, and from those that were seen to go. */
  readonly seen = new Floors();
  /** Also from the rows that complete answers lack. */
  readonly proven = new Floors();
  /** The version of each row that was last shown as pending. */
  readonly predicted = new Map<string, number>();

  learn(other: Knowledge): this {
    this.seen.raiseTo(other.seen);
    this.proven.raiseTo(other.proven);
    return this;
  }
}

/** One subscription to a list. */
export interface Viewer {
  readonly question: Question;
  /** Of its own renders. */
  readonly floors: Floors;
  /** The rows of its last render. */
  shown: readonly Row[];
  /** Whether the device owes it what other answers have proven. An evicted answer takes its proofs along. */
  readonly needsProofs: boolean;
}

export interface ListRender {
  readonly rows: readonly Row[];
  readonly pending: ReadonlySet<string>;
  readonly isComplete: boolean;
  readonly limit: number;
}

/** Returns what is wrong, and raises the floors. */
export function judgeList(
  history: History,
  known: Knowledge,
  viewer: Viewer,
  { rows, pending, isComplete, limit }: ListRender,
): string | undefined {
  const { question, floors, needsProofs } = viewer;
  const before = new Map(viewer.shown);
  const shown = new Map(rows);
  viewer.shown = rows.filter(([key]) => !pending.has(key));
  if (rows.length > limit || `${answerTo(question, shown).map(([key]) => key)}` !== `${[...shown.keys()]}`)
    return 'the rows do not fit the query';
  const edge = rows[limit - 1];
  const isInWindow = (key: string, job: Job | undefined): boolean =>
    matches(question, key, job) && (!edge || compare(question, [key, job!], edge) <= 0);
  for (const key of KEYS) {
    const job = shown.get(key);
    if (pending.has(key)) {
      if (job) known.predicted.set(key, job.version);
      else known.predicted.delete(key);
      continue;
    }
    const predicted = known.predicted.get(key);
    const accepted = predicted && history.find(key, 0, (it) => it?.version === predicted);
    known.predicted.delete(key);
    for (const it of accepted ? [known.seen, known.proven] : []) it.raise(key, accepted!);
    if (!job && !isComplete) continue;
    const shared = needsProofs ? known.proven.of(key) : job ? known.seen.of(key) : 0;
    const floor = Math.max(floors.of(key), shared);
    const moment = history.find(key, floor, (it) =>
      job ? it?.version === job.version : !isInWindow(key, it),
    );
    if (moment === undefined) {
      const what = job ? `goes back to version ${job.version}` : 'is missing in a complete answer';
      return `${key} ${what}. Its floor is ${floor}, and its history ${history.describe(key)}`;
    }
    floors.raise(key, moment);
    known.proven.raise(key, moment);
    if (job || (before.has(key) && isInWindow(key, before.get(key)))) known.seen.raise(key, moment);
  }
  return undefined;
}

export interface CountRender {
  readonly count: number;
  /** Whether the number is the server's. Otherwise the device has counted its rows. */
  readonly isAnswered: boolean;
  /** The device's writes since it was last at rest. Any number of the first ones may have been accepted. */
  readonly changes: readonly Change[];
}

/** For a complete count. Returns the earliest moment from `floor` on that fits it, or undefined. */
export function judgeCount(
  history: History,
  known: Floors,
  question: Question,
  floor: number,
  { count, isAnswered, changes }: CountRender,
): number | undefined {
  const isIn = (key: string, moment: number, accepted: number): number => {
    const own = changes.slice(accepted).filter((it) => it.key === key);
    return Number(matches(question, key, own.reduce(changed, history.states[moment]!.get(key))));
  };
  const from = (first: number): number[] => [...history.states.keys()].slice(first);
  const sum = (of: (key: string) => number): number => KEYS.reduce((all, key) => all + of(key), 0);
  const cuts = [...changes.keys(), changes.length];
  if (isAnswered)
    return from(floor).find((at) => cuts.some((cut) => sum((key) => isIn(key, at, cut)) === count));
  const choices = (key: string): number[] =>
    from(known.of(key)).flatMap((at) => cuts.map((cut) => isIn(key, at, cut)));
  const isPossible =
    sum((key) => Math.min(...choices(key))) <= count &&
    count <= sum((key) => Math.max(...choices(key)));
  return isPossible ? floor : undefined;
}
