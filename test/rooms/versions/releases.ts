/** Three versions of a board: the second requires a new field, the third renames one and adds a topic. */
import { topic, type AnyTopic } from '@odradek/rooms/strict';
import { z } from 'zod';

export type Version = 1 | 2 | 3;

export interface Release {
  readonly cards: AnyTopic;
  readonly notes: AnyTopic;
  readonly likes?: AnyTopic;
}

const rows = { keep: 'latest', merge: 'fields', partitions: 1 } as const;
const events = { keep: 'forever', partitions: 1 } as const;
const [text, number] = [z.string(), z.number()];
const migrate = { 2: { add: { priority: 0 } } };
const notes = topic('notes', {
  ...events,
  value: z.object({ id: text, priority: number }),
  version: 2,
  migrate,
});

export const RELEASES: Readonly<Record<Version, Release>> = {
  1: {
    cards: topic('cards', { ...rows, value: z.object({ column: text }) }),
    notes: topic('notes', { ...events, value: z.object({ id: text }) }),
  },
  2: {
    cards: topic('cards', {
      ...rows,
      value: z.object({ column: text, priority: number }),
      version: 2,
      migrate,
    }),
    notes,
  },
  3: {
    cards: topic('cards', {
      ...rows,
      value: z.object({ status: text, priority: number }),
      version: 3,
      migrate: { ...migrate, 3: { rename: { column: 'status' } } },
    }),
    notes,
    likes: topic('likes', { ...events, value: z.object({ id: text }) }),
  },
};
