/**
 * A fetcher (`LeaderFetcher`) replicates partitions from one other broker, which is their leader, like a replica
 * fetcher thread in Kafka. It fetches all these partitions together, with one Fetch request at a time.
 *
 * This state machine decides when to fetch, and leader-fetcher.ts sends the requests. Requests are sent only while at
 * least one partition is fetchable. A partition is fetchable unless it is backing off after an error, is throttled by a
 * replication quota, or must flush its log first.
 */
import { fromPromise, setup } from 'xstate';
import type { NodeId } from '@odradek/protocol';

export interface LeaderFetcherContext {
  readonly leader: NodeId;
}

export type LeaderFetcherEvent =
  /** A partition was added, or may be fetched again. */
  { type: 'work.found' } | { type: 'stop.requested' };

const unprovided = (name: string) => () => {
  throw new Error(`${name} is provided by the fetcher`);
};

export const leaderFetcherMachine = setup({
  types: {
    context: {} as LeaderFetcherContext,
    events: {} as LeaderFetcherEvent,
    input: {} as LeaderFetcherContext,
  },
  delays: { fetchBackoff: 1_000 },
  guards: { hasWork: unprovided('hasWork') as () => boolean },
  actions: {
    /** Effect: the connection to the leader failed, which ends the fetch session. */
    tellFailure: (_, _params: { error: unknown }) => {},
  },
  actors: {
    /** Resolves when no partition is left to fetch. Rejects if the connection to the leader fails. */
    fetchRounds: fromPromise<void>(unprovided('fetchRounds')),
  },
}).createMachine({
  id: 'leaderFetcher',
  context: ({ input }) => input,
  initial: 'looking',
  on: { 'stop.requested': '.stopped' },
  states: {
    /** The fetcher checks whether any partition is fetchable, and moves on to `fetching` or `idle` immediately. */
    looking: { always: [{ guard: 'hasWork', target: 'fetching' }, { target: 'idle' }] },
    /**
     * No partition is fetchable, so the fetcher sends no requests. It waits until a partition is added or becomes
     * fetchable again.
     */
    idle: { on: { 'work.found': 'looking' } },
    /**
     * The fetcher sends one Fetch request after another to the leader and appends the returned records, until no
     * partition is fetchable. An error for a single partition delays only that partition.
     *
     * The state machine does not change its state for each fetch. A busy follower fetches thousands of times a second,
     * and that many transitions would take a quarter of the broker's time.
     */
    fetching: {
      invoke: {
        src: 'fetchRounds',
        onDone: 'looking',
        onError: {
          target: 'backingOff',
          actions: { type: 'tellFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    /**
     * A Fetch request has failed as a whole, for example because the connection to the leader broke. The fetcher waits
     * for the configured backoff, and then tries again with a new fetch session.
     */
    backingOff: { after: { fetchBackoff: 'looking' } },
    /**
     * The fetcher has dropped all its partitions and sends no more requests. It ignores the response to a request that
     * is still in flight.
     */
    stopped: { type: 'final' },
  },
});
