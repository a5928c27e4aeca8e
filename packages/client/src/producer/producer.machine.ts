/**
 * The state machine of a producer.
 *
 * An idempotent producer requests a producer id and epoch before it sends its first batch, and requests a new id if a
 * broker later rejects the current one. A producer that is not idempotent needs no id.
 *
 * When the application closes a producer, the producer drains: it accepts no new records, but still sends the buffered
 * ones.
 *
 * Any fatal error, not just fencing, puts the producer in the state `fenced`, where it can no longer send.
 */
import type { Machine } from '../machines/lifecycle.ts';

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
    /**
     * The producer accepts records and has not needed a producer id yet. An idempotent producer requests an id when it
     * has a batch to send. A producer that is not idempotent stays in this state while it sends.
     */
    idle: { tags: ['accepts'], on: { ...open, 'identity.needed': 'initialising' } },
    /**
     * The producer has requested a producer id with InitProducerId, and waits for the response. It accepts and buffers
     * records, but sends no batches.
     */
    initialising: {
      tags: ['accepts'],
      entry: 'requestIdentity',
      on: {
        ...open,
        'identity.given': 'ready',
        'identity.postponed': 'backingOff',
      },
    },
    /**
     * The request for a producer id has failed with a retriable error, and the producer backs off before it asks again.
     * It still accepts records. Each batch waits until the producer has an id or the batch's delivery timeout expires.
     */
    backingOff: {
      tags: ['accepts'],
      entry: 'startPause',
      exit: 'cancelPause',
      on: { ...open, 'pause.elapsed': 'initialising' },
    },
    /**
     * The producer has a producer id and epoch. It accepts records and sends them to the partition leaders in batches.
     */
    ready: {
      tags: ['accepts', 'sends'],
      entry: 'sendWhatIsReady',
      on: { ...open, 'identity.lost': 'initialising' },
    },
    /**
     * The application has called `close`, so the producer rejects new records. It sends the buffered records without
     * lingering, and waits until every batch is acknowledged or has failed.
     */
    draining: {
      tags: ['sends'],
      entry: 'sendWhatIsReady',
      on: {
        ...draining,
        'identity.lost': 'drainingInitialising',
        'identity.needed': 'drainingInitialising',
      },
    },
    /**
     * The producer is closing, but needs a producer id to send its remaining batches. It has sent InitProducerId and
     * waits for the response.
     */
    drainingInitialising: {
      entry: 'requestIdentity',
      on: { ...draining, 'identity.given': 'draining', 'identity.postponed': 'drainingBackingOff' },
    },
    /**
     * The producer is closing, and its request for a producer id has failed with a retriable error. It backs off before
     * it asks again. Each remaining batch fails if its delivery timeout expires.
     */
    drainingBackingOff: {
      entry: 'startPause',
      exit: 'cancelPause',
      on: { ...draining, 'pause.elapsed': 'drainingInitialising' },
    },
    /**
     * The producer can no longer send: a broker has returned a fatal error, the request for a producer id has failed
     * permanently, or the `Cluster` that holds the producer's broker connections was closed. The producer rejects all
     * buffered and new records. Only `close` leaves this state.
     */
    fenced: { tags: ['fenced'], entry: 'failEverything', on: fenced },
    /**
     * The producer has finished closing and rejects new records. Every record that it accepted was acknowledged or has
     * failed.
     */
    closed: { type: 'final' },
  },
};
