/**
 * The state machine of a `LeaderFetcher`, which replicates partitions from one leader broker. The main states are idle,
 * fetching, and backing off after a failure. leader-fetcher.ts sends the fetch requests.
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
    looking: { always: [{ guard: 'hasWork', target: 'fetching' }, { target: 'idle' }] },
    idle: { on: { 'work.found': 'looking' } },
    /**
     * The state machine stays here until no partition is left to fetch, and does not change its state for each fetch. A
     * busy follower fetches thousands of times a second, and that many transitions would take a quarter of the broker's
     * time.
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
    backingOff: { after: { fetchBackoff: 'looking' } },
    stopped: { type: 'final' },
  },
});
