/**
 * Accounts that move money. Nothing here is idempotent, and each account notes all that it does in a journal. So a step
 * that is lost or repeated shows in the audit. Tests with real processes use the same machine.
 */
import { durable, durableRef, idempotencyKey, type Durable } from '@odradek/actors';
import { assign, enqueueActions, fromPromise, raise, sendParent, setup } from 'xstate';
import type { AnyStateMachine } from 'xstate';

export const ACCOUNTS = 1000;
export const OPENING_BALANCE = 100;
export const KIND = 'account';

/** How the money leaves: at once, by a delayed `sendTo`, after a child's `after`, or after a child's promise. */
export const WAYS = ['direct', 'delayed', 'held', 'cleared'] as const;

export interface Transfer {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly amount: number;
  readonly way: (typeof WAYS)[number];
  readonly delayMs: number;
}

export interface Entry {
  readonly what: 'declined' | 'debited' | 'released' | 'credited';
  readonly id: string;
  /** When the step ran. It tells the stored step from other attempts at it. */
  readonly atMs: number;
}

export interface Account {
  readonly balance: number;
  readonly journal: readonly Entry[];
  readonly ballast: string;
}

/** A call of the service outside. */
export interface Clearing {
  readonly id: string;
  readonly key: string;
  readonly debitedMs: number;
}

export interface Outside {
  nowMs(): number;
  clear(clearing: Clearing): Promise<void>;
  /** Makes each state so much larger, so that hosts write checkpoints. */
  readonly ballastBytes?: number;
}

export type Accounts = Durable<AnyStateMachine>;

type Debited = Transfer & { readonly debitedMs: number };

const waitingMachineOf = (outside: Outside) =>
  setup({
    types: { context: {} as Debited, input: {} as Debited },
    delays: { hold: ({ context }) => context.delayMs },
    actors: {
      clear: fromPromise<void, Debited>(({ input: { id, debitedMs }, self }) =>
        outside.clear({ id, debitedMs, key: idempotencyKey(self) }),
      ),
    },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'new',
    states: {
      new: {
        always: [
          { guard: ({ context }) => context.way === 'held', target: 'held' },
          { target: 'clearing' },
        ],
      },
      held: { after: { hold: 'free' } },
      clearing: { invoke: { src: 'clear', input: ({ context }) => context, onDone: 'free' } },
      free: { entry: sendParent(({ context }) => ({ type: 'release', transfer: context })) },
    },
  });

/** Version 1 would ignore the events of version 2, and cannot restore its state. */
export const EVENT_TYPES = {
  1: { transfer: 'transfer', credit: 'credit' },
  2: { transfer: 'wire', credit: 'deposit' },
} as const;

export type Version = keyof typeof EVENT_TYPES;

export function accountsOf(outside: Outside, version: Version = 1): Accounts {
  const types = EVENT_TYPES[version];
  const noted = ({ journal }: Account, what: Entry['what'], { id }: Transfer): Entry[] => [
    ...journal,
    { what, id, atMs: outside.nowMs() },
  ];
  const as = (type: string): never => raise(({ event }) => ({ ...event, type })) as never;
  const machine = setup({
    types: {
      context: {} as Account,
      events: {} as { type: string; transfer: Transfer },
    },
    actors: { waiting: waitingMachineOf(outside) },
  }).createMachine({
    context: {
      balance: OPENING_BALANCE,
      journal: [],
      ballast: 'x'.repeat(outside.ballastBytes ?? 0),
    },
    ...(version === 2 && { initial: 'open', states: { open: {} } }),
    on: {
      ...(version === 2 && {
        wire: { actions: as('transfer') },
        deposit: { actions: as('credit') },
      }),
      transfer: {
        actions: enqueueActions(({ context, event: { transfer }, enqueue }) => {
          const { id, to, amount, way, delayMs } = transfer;
          if (amount > context.balance)
            return enqueue.assign({ journal: noted(context, 'declined', transfer) });
          const journal = noted(context, 'debited', transfer);
          enqueue.assign({ balance: context.balance - amount, journal });
          const input = { ...transfer, debitedMs: journal.at(-1)!.atMs };
          if (way === 'held' || way === 'cleared')
            return enqueue.spawnChild('waiting', { id: id as never, input });
          const options = way === 'delayed' ? { id, delay: delayMs } : {};
          enqueue.sendTo(durableRef(KIND, to), { type: types.credit, transfer }, options);
        }),
      },
      release: {
        actions: enqueueActions(({ context, event: { transfer }, enqueue }) => {
          enqueue.assign({ journal: noted(context, 'released', transfer) });
          enqueue.stopChild(transfer.id);
          enqueue.sendTo(durableRef(KIND, transfer.to), { type: types.credit, transfer });
        }),
      },
      credit: {
        actions: assign(({ context, event: { transfer } }) => ({
          balance: context.balance + transfer.amount,
          journal: noted(context, 'credited', transfer),
        })),
      },
    },
  });
  return durable<AnyStateMachine>(KIND, machine, {
    version,
    migrate: (it) => ({ ...it, value: 'open' }),
    // The simulation may kill many hosts in a row while a clearing runs, which would otherwise be taken for their cause.
    promises: { clear: { crashesMax: 1000 } },
  });
}
