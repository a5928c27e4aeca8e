import { topic } from 'odradek/app';
import { durable } from 'odradek/xstate';
import { assign, setup } from 'xstate';

export const messages = topic('messages', { keep: { ms: 30 * 86_400_000 } });

const machine = setup({
  delays: { duration: ({ context }) => context.seconds * 1000 },
}).createMachine({
  context: { question: '', seconds: 0, votes: {} },
  initial: 'closed',
  states: {
    closed: {
      on: {
        ask: {
          target: 'open',
          actions: assign(({ event: { question, seconds } }) => ({ question, seconds, votes: {} })),
        },
      },
    },
    open: {
      on: {
        vote: {
          actions: assign({
            votes: ({ context, event }) => ({
              ...context.votes,
              [event.sender ?? 'me']: event.isYes,
            }),
          }),
        },
      },
      // The object sleeps meanwhile, and its alarm wakes it.
      after: { duration: 'closed' },
    },
  },
});

export const polls = durable('poll', machine);
