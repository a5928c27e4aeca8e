/**
 * Judges renders by the history. The rows on a device differ in age, so each row is judged by itself: it has a *floor*, the
 * earliest moment that fits all that was shown of it so far. A render must show each row as it was at its floor or later.
 */
import { KEYS, answerTo, changed, compare, matches } from './history.ts';
import type { Change, History, Job, Question, Row, State } from './history.ts';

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
  /** The part of `seen` that the tab has shown itself. */
  readonly inTab = new Floors();
  /** Also from the rows that complete answers lack. */
  readonly proven = new Floors();
  /**
   * The part of `proven` that the storage has. It keeps only the present range of a window, and would have to pass over all stored
   * rows whenever one moves on. So another tab may still find a row that such a window has once lacked, and no list has lost.
   */
  readonly storable = new Floors();
  /** The version of each row that was last shown as pending. */
  readonly predicted = new Map<string, number>();

  learn(other: Knowledge): this {
    this.seen.raiseTo(other.seen);
    this.proven.raiseTo(other.storable);
    this.storable.raiseTo(other.storable);
    return this;
  }
}

/** One subscription to a list. */
export interface Viewer {
  readonly question: Question;
  /** Of its own renders. */
  floors: Floors;
  /**
   * The versions that preloaded lists of its tab have shown. That happens before the storage is read, and they stay until the
   * device has found later ones. So only the tab's own renders bind them.
   */
  readonly preloaded: Set<number>;
  /** As in `Knowledge`, but no render of another list ends a prediction here. */
  readonly predicted: Map<string, number>;
  /** The rows of its last render. */
  shown: readonly Row[];
  /** Whether the storage keeps what it proves. An evicted answer takes its proofs along. */
  readonly isStored: boolean;
  /** The tab's own part of `Knowledge.seen`. Preloaded rows are shown before the storage is read, so only this binds them. */
  readonly inTab: Floors;
}

export interface ListRender {
  readonly rows: readonly Row[];
  readonly pending: ReadonlySet<string>;
  readonly isComplete: boolean;
  readonly limit: number;
  readonly isPreloaded: boolean;
  /** Whether an incomplete list may lose a row that has not changed. */
  readonly mayShrink: boolean;
  /** Whether an accepted write may be pending again, because a restore has lost it. */
  readonly mayBeResent: boolean;
}

/** Returns what is wrong, and raises the floors. */
export function judgeList(
  history: History,
  known: Knowledge,
  viewer: Viewer,
  { rows, pending, isComplete, limit, isPreloaded, mayShrink, mayBeResent }: ListRender,
): string | undefined {
  const { question, isStored, inTab } = viewer;
  const before = new Map(viewer.shown);
  const shown = new Map(rows);
  const { floors } = viewer;
  for (const [, { version }] of isPreloaded ? rows : []) viewer.preloaded.add(version);
  // Pending writes can leave room for rows from behind the window, which the list does not hold.
  viewer.shown = pending.size > 0 && !isComplete ? [] : rows.filter(([key]) => !pending.has(key));
  if (
    rows.length > limit ||
    `${answerTo(question, shown).map(([key]) => key)}` !== `${[...shown.keys()]}`
  )
    return 'the rows do not fit the query';
  const edge = rows[limit - 1];
  const isInWindow = (key: string, job: Job | undefined): boolean =>
    matches(question, key, job) && (!edge || compare(question, [key, job!], edge) <= 0);
  const since = Math.max(
    0,
    ...rows.flatMap(([key, { version }]) =>
      pending.has(key) ? [] : (history.find(key, 0, (it) => it?.version === version) ?? []),
    ),
  );
  for (const key of KEYS) {
    const job = shown.get(key);
    if (pending.has(key)) {
      const isPast =
        job &&
        history.find(key, 0, (it) => it?.version === job.version) !== undefined &&
        history.find(key, known.seen.of(key), (it) => it?.version === job.version) === undefined;
      if (isPast && !mayBeResent)
        return `${key} goes back to the pending version ${job.version}. Its history is ${history.describe(key)}`;
      for (const { predicted } of [known, viewer])
        if (job) predicted.set(key, job.version);
        else predicted.delete(key);
      continue;
    }
    const predicted = known.predicted.get(key);
    // An own write that a restore has lost stays on top of the restored rows, until the device has sent it again.
    const isOwn = job && [predicted, viewer.predicted.get(key)].includes(job.version);
    if (isOwn && mayBeResent && !isComplete) continue;
    viewer.predicted.delete(key);
    const accepted = predicted && history.find(key, 0, (it) => it?.version === predicted);
    known.predicted.delete(key);
    // The prediction of a change also ends when the tab hears of an earlier deletion of its row. It knows of no acceptance then.
    const isEarlierDeletion = (it: Job | undefined, moment: number): boolean =>
      !it && moment < accepted! && !!history.states[moment - 1]?.has(key);
    const hasLostItsRow =
      accepted && !job && history.find(key, known.seen.of(key), isEarlierDeletion);
    // A restore takes a write back until it is sent again.
    if (accepted && !hasLostItsRow && !mayBeResent) known.seen.raise(key, accepted);
    // The device cannot run the view, so only the server's answer tells it that its own write is hidden.
    if (job && !isComplete && history.ownHidden.has(job.version)) continue;
    const left = !job && isInWindow(key, before.get(key)) ? before.get(key) : undefined;
    // The server may have pushed a row out of the window, for which a pending write then makes room again.
    if (!job && !isComplete && (!left || mayShrink || (pending.size > 0 && limit < KEYS.length)))
      continue;
    const shared = Math.max(known.proven.of(key), job ? known.seen.of(key) : 0);
    const isKept = !isPreloaded && !!job && viewer.preloaded.has(job.version);
    const floor = Math.max(
      floors.of(key),
      isKept ? known.inTab.of(key) : shared,
      job && isPreloaded ? inTab.of(key) : 0,
    );
    const moment = history.find(key, floor, (it) =>
      job
        ? it?.version === job.version
        : isComplete
          ? !isInWindow(key, it)
          : it?.version !== left!.version,
    );
    // A stored answer is complete as of its own time. Another list may have shown a row that has entered it since, but a tab keeps
    // no values of the rows of closed lists, and so cannot know where that row belongs.
    const isOfEarlierTime =
      moment === undefined &&
      !job &&
      isComplete &&
      history.find(key, Math.max(since, floors.of(key)), (it) => !isInWindow(key, it)) !==
        undefined;
    if (isOfEarlierTime) continue;
    if (moment === undefined) {
      const what = job
        ? `goes back to version ${job.version}`
        : isComplete
          ? 'is missing in a complete answer'
          : 'has left for no reason';
      return `${key} ${what}. Its floor is ${floor}, and its history ${history.describe(key)}`;
    }
    floors.raise(key, moment);
    known.proven.raise(key, moment);
    const mayMoveOn = !job && !left && question.limit! < KEYS.length;
    if (isStored && !mayMoveOn) known.storable.raise(key, moment);
    if (job ?? left) for (const it of [known.seen, known.inTab, inTab]) it.raise(key, moment);
  }
  return undefined;
}

/** For `rows` with a `completeAtMs`. Apart from those with pending writes, the user must have had exactly these rows at one moment. */
export function judgeWhole(history: History, { rows, pending }: ListRender): string | undefined {
  const shown = new Map(rows);
  // The device cannot run the view, so only the server's answer tells it that its own write is hidden.
  const keys = KEYS.filter(
    (key) => !pending.has(key) && !history.ownHidden.has(shown.get(key)?.version ?? -1),
  );
  const isShown = (state: State): boolean =>
    keys.every((key) => state.get(key)?.version === shown.get(key)?.version);
  return history.states.slice(0, history.now + 1).some(isShown)
    ? undefined
    : 'the rows have a completeAtMs, but the room has never had them together';
}

export interface CountRender {
  readonly count: number;
  /** Whether the number is the server's. Otherwise the device has counted its rows. */
  readonly isAnswered: boolean;
  /** The device's writes since it was last at rest. Any number of the first ones may have been accepted. */
  readonly changes: readonly Change[];
  /** Whether the tab has shown preloaded rows, which the storage may lack. */
  readonly hadPreloaded: boolean;
}

/** For a complete count. Returns the earliest moment from `floor` on that fits it, or undefined. */
export function judgeCount(
  history: History,
  known: Floors,
  question: Question,
  floor: number,
  { count, isAnswered, changes, hadPreloaded }: CountRender,
): number | undefined {
  const isIn = (key: string, moment: number, accepted: number): number => {
    const own = changes.slice(accepted).filter((it) => it.key === key);
    return Number(matches(question, key, own.reduce(changed, history.states[moment]!.get(key))));
  };
  const from = (first: number): number[] =>
    [...history.states.keys()].slice(first, history.now + 1);
  const sum = (of: (key: string) => number): number => KEYS.reduce((all, key) => all + of(key), 0);
  const cuts = [...changes.keys(), changes.length];
  const exact = from(floor).find((at) =>
    cuts.some((cut) => sum((key) => isIn(key, at, cut)) === count),
  );
  if (isAnswered) return exact;
  const choices = (key: string): number[] =>
    from(known.of(key)).flatMap((at) => cuts.map((cut) => isIn(key, at, cut)));
  // As a list, the stored rows are complete as of their own time, although a closed list has shown rows that have entered since.
  const isOfEarlierTime = hadPreloaded && exact !== undefined;
  const isPossible =
    (isOfEarlierTime || sum((key) => Math.min(...choices(key))) <= count) &&
    count <= sum((key) => Math.max(...choices(key)));
  return isPossible ? floor : undefined;
}
