/** What a user could see of each row over time, and what a query asks for. It imports nothing of the product. */
import { modelOf, type Question } from '../questions.ts';

export type { Question };

export interface Job {
  /** Each write has a number of its own. */
  readonly version: number;
  readonly group: string;
  readonly n: number;
  readonly tags?: string[] | undefined;
  readonly owner?: { readonly name: string } | undefined;
}

export const KEYS = Array.from({ length: 14 }, (_, at) => `k${at.toString(16)}`);
export const GROUPS = ['a', 'b', 'c'];
export const INDEXES = { byN: ['n'], byGroup: ['group', 'n'] } as const;
export const RICH_INDEXES = {
  ...INDEXES,
  byTag: ['tags[]', 'n'],
  byOwner: ['group', 'owner.name'],
} as const;

export const { answerTo, compare, matches, windowOf } = modelOf(RICH_INDEXES);

export type Filter = Omit<Question, 'order' | 'limit'>;
export type Row = readonly [key: string, job: Job];
export type State = ReadonlyMap<string, Job>;

/** A write of the device. A `move` is a mutation that reads its row. */
export type Change = { readonly key: string } & (
  | { readonly type: 'set'; readonly job: Job }
  | { readonly type: 'update' | 'move'; readonly fields: Omit<Job, 'group'> }
  | { readonly type: 'delete' }
);

export function changed(job: Job | undefined, change: Change): Job | undefined {
  if (change.type === 'set') return change.job;
  return change.type === 'delete' ? undefined : job && { ...job, ...change.fields };
}

/**
 * A *moment* is an index into `states`. Each write, recheck, erasure and restore adds one. So a restore is a step forwards
 * here, although its rows are old.
 */
export class History {
  readonly states: State[] = [new Map()];
  /** The server's rows, including those that the view hides. */
  rows = new Map<string, Job>();
  hiddenGroup: string | undefined;
  /** The versions of the device's own writes that the view hides. The device may go on showing them for a while. */
  readonly ownHidden = new Set<number>();
  /** A render is judged later, but only by the moments up to its own time. */
  untilMs = Infinity;
  readonly #timesMs = [0];

  get now(): number {
    return this.#timesMs.findLastIndex((timeMs) => timeMs <= this.untilMs);
  }

  get present(): State {
    return this.states.at(-1)!;
  }

  /** Follows each change of `rows` or `hiddenGroup`. */
  addMoment(timeMs: number): void {
    this.#timesMs.push(timeMs);
    this.states.push(new Map([...this.rows].filter(([, job]) => job.group !== this.hiddenGroup)));
  }

  /** The first moment from `floor` on in which a row is as wanted. */
  find(
    key: string,
    floor: number,
    isWanted: (job: Job | undefined, moment: number) => boolean,
  ): number | undefined {
    for (let moment = floor, { now } = this; moment <= now; moment++)
      if (isWanted(this.states[moment]!.get(key), moment)) return moment;
    return undefined;
  }

  /** Whether one of these versions was written after a time, and its row has gone since. */
  hasRemoved(versions: ReadonlySet<number>, afterMs: number): boolean {
    const before = this.#timesMs.findLastIndex((timeMs) => timeMs <= afterMs);
    return KEYS.some((key) => {
      const earlier = this.states[before]!.get(key)?.version;
      const isMeant = (job?: Job): boolean =>
        !!job && job.version !== earlier && versions.has(job.version);
      const written = this.find(key, before, isMeant);
      return written !== undefined && this.find(key, written, (job) => !job) !== undefined;
    });
  }

  /** For a report. */
  describe(key: string): string {
    const texts = this.states.map((state) => JSON.stringify(state.get(key)) ?? 'none');
    return texts.flatMap((text, at) => (text === texts[at - 1] ? [] : `${at}: ${text}`)).join(', ');
  }
}
