/** The app of the simulation of rooms, and what the checks remember about its users. */
import { topic } from '@odradek/client';
import { defineApp, refuse, type App } from '@odradek/rooms/app';
import type { SeededRandom } from '../seeded-random.ts';
import type { Scheduler } from '../time/scheduler.ts';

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

export const messages = topic<string, Said>('messages', { keep: 'forever', partitions: 2 });
export const tasks = topic<string, Row>('tasks', {
  keep: 'latest',
  merge: 'fields',
  partitions: 2,
});

export const idOf = ({ device, number }: Said): string => `${device}#${number}`;

export class Chat {
  readonly app: App;
  /** By `USER ROOM`: the time at which `recheck` has resolved, or Infinity until then. */
  readonly banned = new Map<string, number>();
  /** When a server first asked the rule about each message. Its record was written later. */
  readonly judgedMs = new Map<string, number>();
  areRulesFailing = true;

  constructor(scheduler: () => Scheduler, random: SeededRandom) {
    /** A rule reads its facts at once, and may answer late or fail. */
    const answer = async <T>(verdict: T): Promise<T> => {
      if (random.happens(0.2)) await scheduler().sleep(random.waitAround(100));
      if (this.areRulesFailing && random.happens(0.02)) throw new Error('the database is down');
      return verdict;
    };
    this.app = defineApp({
      topics: { messages, tasks },
      authenticate: (_, { token }) => answer({ id: token! }),
      rooms: {
        'team/:id': {
          read: (user, { id }) => answer(!this.banned.has(`${user.id} team/${id}`)),
          write: {
            messages: (_, { value }) => {
              if (!this.judgedMs.has(idOf(value)))
                this.judgedMs.set(idOf(value), scheduler().nowMs);
              // The same write may be allowed by one server and refused by another.
              return answer(!random.happens(0.05) || refuse('not now'));
            },
            tasks: (_, { key, value, previous }) =>
              answer(key !== COUNTER || value?.['count'] === (previous?.value['count'] ?? 0) + 1),
          },
        },
      },
    });
  }
}
