/** What a user could see of each row over time, and what a query asks for. It imports nothing. */
export interface Job {
  /** Each write has a number of its own. */
  readonly version: number;
  readonly group: string;
  readonly n: number;
}

export const KEYS = Array.from({ length: 14 }, (_, at) => `k${at.toString(16)}`);
export const GROUPS = ['a', 'b', 'c'];
export const INDEXES = { byN: ['n'], byGroup: ['group', 'n'] } as const;

type Value = string | number;
type Condition = Value | { in?: Value[]; gte?: Value; lt?: Value };

export interface Filter {
  readonly index?: keyof typeof INDEXES;
  readonly where?: { readonly group?: Condition; readonly n?: Condition };
  readonly key?: Condition;
}

export interface Question extends Filter {
  readonly order?: 'asc' | 'desc';
  readonly limit?: number;
}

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

function meets(value: Value, condition: Condition = {}): boolean {
  if (typeof condition !== 'object') return value === condition;
  const { gte = value, lt } = condition;
  return (
    (condition.in?.includes(value) ?? true) && value >= gte && (lt === undefined || value < lt)
  );
}

export const matches = ({ key: keys, where }: Filter, key: string, job: Job | undefined): boolean =>
  !!job && meets(key, keys) && meets(job.group, where?.group) && meets(job.n, where?.n);

/** Negative if `one` comes first in the answer. */
export function compare({ index, order }: Question, one: Row, other: Row): number {
  const field = (index ? INDEXES[index] : []).find((it) => one[1][it] !== other[1][it]);
  if (!field && one[0] === other[0]) return 0;
  const isLess = field ? one[1][field] < other[1][field] : one[0] < other[0];
  return isLess === (order === 'desc') ? 1 : -1;
}

/** All rows, whatever the limit. */
export const answerTo = (question: Question, state: State): Row[] =>
  [...state]
    .filter(([key, job]) => matches(question, key, job))
    .sort((one, other) => compare(question, one, other));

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
