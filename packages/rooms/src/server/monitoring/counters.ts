/** What a room server counts. No label has a user's text: all are constants, or the topics of the app. */
import type { Clock } from '@odradek/ports';
import type { ScalarSample } from '@odradek/ports/metric-types';
import { Durations, Tally } from '@odradek/ports/metrics';
import type { RefusedAction } from '../../operator/user-report.ts';
import type { DelayName, FromServer, MessageOf, RefusalName } from '../../wire/messages.ts';
import type { StreamProblem } from '../../wire/stream-problem.ts';

export type RuleKind = 'authenticate' | 'read' | 'write' | 'signal' | 'stream';
/** 'Abandoned': the connection has ended first, so the page sends the write again. */
export type WriteOutcome = 'Written' | 'Abandoned' | RefusalName | StreamProblem;
export type Ending = MessageOf<FromServer, 'bye'>['errorName'] | 'Closed' | 'Silent';

const USUAL_OUTCOMES: readonly WriteOutcome[] = [
  'Written',
  'NotAllowed',
  'InvalidRecord',
  'RecordTooLarge',
  'SchemaMismatch',
  'QuotaExceeded',
];
/** V8 stores an integer of 30 bits in its field, and allocates any other number. */
const STAMP_MASK = 2 ** 30 - 1;

export interface RuleCounters {
  readonly durations: Durations;
  readonly failures: Tally<'Error' | 'Timeout'>;
  /** The stamp at which the last timed call has begun. */
  timedAt: number;
}

const ruleCounters = (): RuleCounters => ({
  durations: new Durations(),
  failures: new Tally(['Error', 'Timeout']),
  timedAt: -1,
});

export class Counters {
  followedBytes = 0;
  readonly writeDurations: Durations = new Durations();
  readonly deliveries: Durations = new Durations();
  readonly delays: Tally<DelayName> = new Tally<DelayName>([
    'RateLimited',
    'RuleFailed',
    'ClusterUnavailable',
    'ServerOutdated',
    'AwaitsLostWrite',
  ]);
  readonly endings: Tally<Ending> = new Tally<Ending>([
    'Closed',
    'Silent',
    'Unauthenticated',
    'Unavailable',
  ]);
  readonly refusals: Tally<RefusedAction> = new Tally<RefusedAction>(['sign-in', 'join', 'write']);
  readonly rules: Readonly<Record<RuleKind, RuleCounters>> = {
    authenticate: ruleCounters(),
    read: ruleCounters(),
    write: ruleCounters(),
    signal: ruleCounters(),
    stream: ruleCounters(),
  };
  subscriptionsFallenBehind = 0;
  /** When bytes of a page or a batch have last arrived. Each reading of the clock allocates, so writes share these. */
  stamp = 0;
  readonly #clock: Clock;
  readonly #writes = new Map<string, Tally<WriteOutcome>>();
  readonly #writesToUnknownTopics = new Tally<WriteOutcome>([]);

  constructor(topics: Iterable<string>, clock: Clock) {
    this.#clock = clock;
    for (const topic of topics) this.#writes.set(topic, new Tally(USUAL_OUTCOMES));
  }

  /** Takes a reading of the monotonic clock. */
  noteTime(nowMs: number): void {
    this.stamp = nowMs & STAMP_MASK;
  }

  /** Up to the last `noteTime`. It is right for 12 days. */
  msSince(stamp: number): number {
    return (this.stamp - stamp) & STAMP_MASK;
  }

  /** As `msSince`, up to now. */
  ageMs(stamp: number): number {
    this.noteTime(this.#clock.monotonicMs());
    return this.msSince(stamp);
  }

  countWrite(topic: string, outcome: WriteOutcome, count: number = 1): void {
    (this.#writes.get(topic) ?? this.#writesToUnknownTopics).add(outcome, count);
  }

  writeSamples(): ScalarSample[] {
    return [...this.#writes, ['(unknown)', this.#writesToUnknownTopics] as const].flatMap(
      ([topic, outcomes]) => outcomes.samples('outcome', { topic }),
    );
  }
}
