/** An app whose rules a test can change, and a world that runs it. */
import { Bus, topic } from '@odradek/client';
import { defineApp, refuse, type LimitOptions, type Verdict, type Write } from '@odradek/rooms/app';
import { RoomsWorld, type RoomsWorldOptions } from '../rooms/rooms-world.ts';
import { startClient } from '../workload/client-host.ts';
import { hostJobs } from './host-jobs.ts';

export const messages = topic('messages', { keep: 'forever', partitions: 2 });
export const tasks = topic('tasks', { keep: 'latest', merge: 'fields' });

type Decision = Verdict | Promise<Verdict>;

export class Rules {
  /** `USER ROOM`, or a user alone for one who cannot sign in. */
  readonly banned = new Set<string>();
  read: (user: string, room: string) => Decision = (user, room) =>
    !this.banned.has(`${user} ${room}`) || refuse('not a member');
  write: (user: string, write: Write<unknown, unknown>) => Decision = () => true;
}

export interface TestWorld {
  readonly world: RoomsWorld;
  readonly rules: Rules;
  /** A Kafka client. */
  readonly bus: Bus;
}

export async function startTestWorld({
  limits = {},
  ...options
}: Partial<RoomsWorldOptions> & { readonly limits?: LimitOptions } = {}): Promise<TestWorld> {
  const rules = new Rules();
  const write = ({ id }: { id: string }, subject: Write<unknown, unknown>): Decision =>
    rules.write(id, subject);
  const app = defineApp({
    topics: [messages, tasks],
    authenticate: (_, { token }) =>
      token === undefined || rules.banned.has(token) ? undefined : { id: token },
    rooms: {
      'team/:id': {
        read: ({ id }, params) => rules.read(id, `team/${params.id}`),
        write: { messages: write, tasks: write },
        presence: true,
      },
      news: { read: () => true },
    },
    limits,
  });
  const world = new RoomsWorld({
    seed: 1,
    app,
    jobs: hostJobs(),
    brokers: 1,
    servers: 1,
    ...options,
  });
  await world.start();
  return {
    world,
    rules,
    bus: new Bus(startClient(world.environment, 'program', 'program').cluster),
  };
}

export const numbers = (count: number, first = 0): number[] =>
  Array.from({ length: count }, (_, index) => first + index);
