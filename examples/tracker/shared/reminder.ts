/** A durable actor for each user and issue. Its timer survives restarts, and its notice is written exactly once. */
import { durable, publish } from 'odradek/xstate';
import { assign, setup } from 'xstate';
import * as z from 'zod/mini';
import { inboxOf, notices } from './topics.ts';

const DATE_MS_MAX = 8.64e15;

export const ReminderEvent = z.discriminatedUnion('type', [
  z.object({ type: z.literal('set'), dueMs: z.int().check(z.gte(0), z.lte(DATE_MS_MAX)) }),
  z.object({ type: z.literal('cancel') }),
]);

export const reminderIdOf = (userId: string, issueId: string): string => `${userId}/${issueId}`;

const machine = setup({
  types: {
    input: {} as { id: string },
    context: {} as { userId: string; issueId: string; dueMs: number },
    events: {} as z.infer<typeof ReminderEvent>,
  },
  delays: { due: ({ context }) => Math.max(0, context.dueMs - Date.now()) },
  actions: {
    notify: publish(notices, ({ context: { userId, issueId } }) => ({
      room: inboxOf(userId),
      value: { kind: 'reminder' as const, issueId },
    })),
  },
}).createMachine({
  context({ input }) {
    const [userId = '', issueId = ''] = input.id.split('/');
    return { userId, issueId, dueMs: 0 };
  },
  initial: 'idle',
  on: { set: { target: '.waiting', actions: assign({ dueMs: ({ event }) => event.dueMs }) } },
  states: {
    idle: {},
    waiting: { on: { cancel: 'idle' }, after: { due: { target: 'idle', actions: 'notify' } } },
  },
});

export const reminders = durable('reminder', machine, { partitions: 1 });
