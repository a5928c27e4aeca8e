/** The app of the simulation of rooms, and what the checks remember about its users. */
import { defineApp, refuse, type App } from '@odradek/rooms/app';
import type { SeededRandom } from '../seeded-random.ts';
import type { Scheduler } from '../time/scheduler.ts';
import { meaningOf, releaseOf, type Release, type Stored, type Version } from './releases.ts';
import { BOARD, MUTATIONS, tickets } from './voter.ts';

export const ROOMS = ['team/1', 'team/2', 'team/3'] as const;
export const USERS = ['ann', 'bob', 'carl', 'dora'] as const;
/** The row whose rule accepts only the next number. */
export const COUNTER = 'counter';
/** The row in which each device changes a field of its own. */
export const SHARED = 'shared';

/** `device` and `number` identify a write. */
export interface Said {
  readonly device: string;
  readonly number: number;
}
export type Row = Readonly<Record<string, number>>;

export const idOf = ({ device, number }: Said): string => `${device}#${number}`;

export class Chat {
  /** What a server or a device gets when it starts. */
  release: Release = releaseOf(1);
  app: App;
  /** By `USER ROOM`: the time at which `recheck` has resolved, or Infinity until then. */
  readonly banned = new Map<string, number>();
  /** When a server first asked the rule about each message. Its record was written later. */
  readonly judgedMs = new Map<string, number>();
  areRulesFailing = true;
  /** Until a server with that topic has started, none can tell it from a mistyped one. */
  areLikesDeclared = false;
  readonly hasMutations: boolean;
  readonly #scheduler: () => Scheduler;
  readonly #random: SeededRandom;

  constructor(scheduler: () => Scheduler, random: SeededRandom, hasMutations = false) {
    this.hasMutations = hasMutations;
    this.#scheduler = scheduler;
    this.#random = random;
    this.app = this.#appOf(this.release);
  }

  deploy(version: Version): void {
    this.release = releaseOf(version);
    this.app = this.#appOf(this.release);
  }

  #appOf({ version, messages, tasks, likes }: Release): App {
    const countOf = (row: Stored | null | undefined): number =>
      (row && meaningOf<Row>(version, row)['count']) ?? 0;
    return defineApp({
      topics: [messages, tasks, ...(likes ? [likes] : []), ...(this.hasMutations ? [tickets] : [])],
      authenticate: (_, { token }) => this.#answer({ id: token! }),
      rooms: {
        [BOARD]: { read: () => this.#answer(true), mutations: this.hasMutations ? MUTATIONS : [] },
        'team/:id': {
          read: (user, { id }) => this.#answer(!this.banned.has(`${user.id} team/${id}`)),
          write: {
            messages: (_, { value }) => {
              const id = idOf(meaningOf(version, value));
              if (!this.judgedMs.has(id)) this.judgedMs.set(id, this.#scheduler().nowMs);
              // The same write may be allowed by one server and refused by another.
              return this.#answer(!this.#random.happens(0.05) || refuse('not now'));
            },
            tasks: (_, { key, value, previous }) =>
              this.#answer(key !== COUNTER || countOf(value) === countOf(previous?.value) + 1),
            ...(likes && { likes: () => this.#answer(true) }),
          },
        },
      },
    });
  }

  /** A rule reads its facts at once, and may answer late or fail. */
  async #answer<T>(verdict: T): Promise<T> {
    const random = this.#random;
    if (random.happens(0.2)) await this.#scheduler().sleep(random.waitAround(100));
    if (this.areRulesFailing && random.happens(0.02)) throw new Error('the database is down');
    return verdict;
  }
}
