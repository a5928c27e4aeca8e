/**
 * Contains the state machine of a producer. An idempotent producer requests a producer id and epoch before it sends its
 * first batch, and requests a new id if a broker later rejects the current one. A producer that has been fenced can no
 * longer send.
 */
import type { Machine } from '../lifecycle.ts';

/** Identifies a producer in its batches. */
export interface Identity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface ProducerContext {
  readonly identity: Identity | undefined;
  /** Failed requests for a producer id in a row. */
  readonly failures: number;
  /** Why the last request failed, or why the producer has ended. */
  readonly error: unknown;
}

export type ProducerEvent =
  | 'identity.needed'
  | 'identity.given'
  /** The request for a producer id has failed, and is repeated after a pause. */
  | 'identity.postponed'
  | 'pause.elapsed'
  /** The broker no longer accepts the producer id, but would accept another one. */
  | 'identity.lost'
  | 'producer.fenced'
  | 'close.requested'
  /** Every batch is acknowledged or given up. */
  | 'batches.settled';

/** The state of a producer. It accepts records in 'idle', 'initialising', 'backingOff' and 'ready'. */
export type ProducerState =
  | 'idle'
  | 'initialising'
  | 'backingOff'
  | 'ready'
  | 'draining'
  | 'drainingInitialising'
  | 'drainingBackingOff'
  | 'fenced'
  | 'closed';

export type ProducerEffect =
  | 'requestIdentity'
  | 'startPause'
  | 'cancelPause'
  | 'sendWhatIsReady'
  | 'failEverything';

export type ProducerTag = 'accepts' | 'sends' | 'fenced';

/** The transitions while the producer accepts records, unless a state has others. */
const open = {
  'identity.needed': 'ignored',
  'identity.given': 'ignored',
  'identity.postponed': 'ignored',
  'pause.elapsed': 'ignored',
  'identity.lost': 'ignored',
  'producer.fenced': 'fenced',
  'close.requested': 'draining',
  'batches.settled': 'ignored',
} as const;
/** The transitions while it sends the last records. */
const draining = { ...open, 'close.requested': 'ignored', 'batches.settled': 'closed' } as const;
/** The transitions when it can send nothing any more. */
const fenced = { ...open, 'producer.fenced': 'ignored', 'close.requested': 'closed' } as const;

/** Other files send the batches and repeat them: accumulator.ts, partition-queue.ts and sender.ts. */
export const producerMachine: Machine<ProducerState, ProducerEvent, ProducerEffect, ProducerTag> = {
  id: 'producer',
  initial: 'idle',
  states: {
    idle: { tags: ['accepts'], on: { ...open, 'identity.needed': 'initialising' } },
    initialising: {
      tags: ['accepts'],
      entry: 'requestIdentity',
      on: {
        ...open,
        'identity.given': 'ready',
        'identity.postponed': 'backingOff',
      },
    },
    /** Batches wait in this state, each until its own deadline. */
    backingOff: {
      tags: ['accepts'],
      entry: 'startPause',
      exit: 'cancelPause',
      on: { ...open, 'pause.elapsed': 'initialising' },
    },
    ready: {
      tags: ['accepts', 'sends'],
      entry: 'sendWhatIsReady',
      on: { ...open, 'identity.lost': 'initialising' },
    },
    /** No new records are accepted. Those that were accepted are still sent. */
    draining: {
      tags: ['sends'],
      entry: 'sendWhatIsReady',
      on: {
        ...draining,
        'identity.lost': 'drainingInitialising',
        'identity.needed': 'drainingInitialising',
      },
    },
    drainingInitialising: {
      entry: 'requestIdentity',
      on: { ...draining, 'identity.given': 'draining', 'identity.postponed': 'drainingBackingOff' },
    },
    drainingBackingOff: {
      entry: 'startPause',
      exit: 'cancelPause',
      on: { ...draining, 'pause.elapsed': 'drainingInitialising' },
    },
    /** Rejects all waiting and new records. Only `close` leaves this state. */
    fenced: { tags: ['fenced'], entry: 'failEverything', on: fenced },
    closed: { type: 'final' },
  },
};
