import type * as Rooms from 'odradek/rooms';
import { z } from 'zod';

const value = z.object({
  state: z.string().default('open'),
  due: z.int().optional(),
});

export const appOf = ({ defineApp, topic }: typeof Rooms) =>
  defineApp({
    topics: {
      tasks: topic('tasks', {
        keep: 'latest',
        partitions: 1,
        value,
        indexes: { byState: ['state', 'due'] },
      }),
    },
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true, view: { tasks: () => ({ except: ['due'] }) } } },
  });
