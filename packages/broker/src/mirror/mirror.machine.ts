/**
 * Defines the state machine that controls the mirroring of topics from another cluster, the source. It regularly checks
 * the source for new and deleted topics, and starts and stops the fetchers that copy the records (feeding.ts). Its
 * states show whether the source is reachable, and whether it is still the cluster from which the copies were made.
 */
import { fromPromise, setup } from 'xstate';

export type MirrorEvent =
  /**
   * The metadata of the source may be outdated: a fetch request failed, or reported another leader or another topic
   * id.
   */
  | { type: 'source.doubted' }
  /** The host knows that the source has a topic which is not mirrored yet. */
  | { type: 'topic.announced' }
  /** The host reports that the network is back. */
  | { type: 'source.reachable' }
  /** The host reports that storage is nearly full, or that there is space again. */
  | { type: 'space.exhausted' }
  | { type: 'space.freed' }
  /** The mirrors may be replaced by the topics of the current cluster. */
  | { type: 'cluster.accepted' }
  | { type: 'stop.requested' };

const unprovided = (name: string) => () => {
  throw new Error(`${name} is provided by the mirror`);
};

export const mirrorMachine = setup({
  types: { events: {} as MirrorEvent },
  delays: {
    /** Interval between checks of a reachable source. */
    refreshInterval: 5_000,
    /** Grows with each failure and has a random part, so that mirrors do not retry at the same time. */
    awayBackoff: 1_000,
    /** Combines the reports of many partitions into one check. */
    doubtPause: 50,
  },
  guards: {
    isOtherCluster: unprovided('isOtherCluster') as () => boolean,
  },
  actions: {
    /** Effect: stores the reason for the status. */
    noteFailure: (_, _params: { error: unknown }) => {},
    /** Effect: fetches each partition from its current leader. */
    startFetching: unprovided('startFetching') as () => void,
    /** Effect: stops all fetchers. */
    stopFetching: unprovided('stopFetching') as () => void,
  },
  actors: {
    /** Requests the cluster id, the topics and their leaders. */
    lookAtSource: fromPromise<void>(unprovided('lookAtSource')),
    /** Creates, extends and deletes mirrors. */
    alignTopics: fromPromise<void>(unprovided('alignTopics')),
  },
}).createMachine({
  id: 'mirror',
  initial: 'looking',
  on: { 'stop.requested': '.stopped', 'space.exhausted': '.full' },
  states: {
    looking: {
      invoke: {
        src: 'lookAtSource',
        onDone: [{ guard: 'isOtherCluster', target: 'refusing' }, { target: 'aligning' }],
        onError: {
          target: 'away',
          actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    aligning: {
      invoke: {
        src: 'alignTopics',
        onDone: 'following',
        onError: {
          target: 'away',
          actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    following: {
      entry: 'startFetching',
      after: { refreshInterval: 'looking' },
      on: { 'source.doubted': 'doubting', 'topic.announced': 'looking' },
    },
    doubting: { after: { doubtPause: 'looking' }, on: { 'topic.announced': 'looking' } },
    /** The existing copies can still be read. */
    away: {
      entry: 'stopFetching',
      after: { awayBackoff: 'looking' },
      on: { 'source.reachable': 'looking', 'topic.announced': 'looking' },
    },
    /** Nothing is copied from this cluster until `cluster.accepted`. */
    refusing: { entry: 'stopFetching', on: { 'cluster.accepted': 'aligning' } },
    /** The remaining space is for data that exists only in this cluster. */
    full: { entry: 'stopFetching', on: { 'space.freed': 'looking' } },
    stopped: { entry: 'stopFetching', type: 'final' },
  },
});
