/**
 * Controls the mirroring of topics from another cluster, called the source. A mirror is a local, read-only copy of a
 * topic of the source, with the same name and offsets. A running instance of this state machine, called the actor,
 * regularly checks the source for new and deleted topics. It also starts and stops the fetchers that copy the records
 * (feeding.ts).
 *
 * The states show whether the source is reachable, and whether it is still the cluster from which the mirrors were
 * copied. The program that runs the broker, called the host, tells the actor when the network is back and when storage
 * is nearly full.
 */
import { fromPromise, setup } from 'xstate';

export type MirrorEvent =
  /**
   * The metadata of the source may be outdated: a fetch request failed, or reported another leader or another topic
   * id.
   */
  | { type: 'metadata.outdated' }
  /** The host knows that the source has a topic which is not mirrored yet. */
  | { type: 'topic.announced' }
  /** The host has selected other topics. */
  | { type: 'selection.changed' }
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
    checkDelay: 50,
  },
  guards: {
    isOtherCluster: unprovided('isOtherCluster') as () => boolean,
  },
  actions: {
    /** Effect: stores the reason for the status. */
    noteFailure: (_, _params: { error: unknown }) => {},
    /** Effect: fetches each partition from its current leader. */
    startFetching: unprovided('startFetching') as () => void,
    /** Effect: the fetchers stop after the responses that are on their way. */
    pauseFetching: unprovided('pauseFetching') as () => void,
    /** Effect: stops all fetchers. */
    stopFetching: unprovided('stopFetching') as () => void,
  },
  actors: {
    /** Requests the cluster id, the topics and their leaders. */
    checkSource: fromPromise<void>(unprovided('checkSource')),
    /** Creates, extends and deletes mirrors. */
    alignTopics: fromPromise<void>(unprovided('alignTopics')),
  },
}).createMachine({
  id: 'mirror',
  initial: 'checkingSource',
  on: { 'stop.requested': '.stopped', 'space.exhausted': '.full' },
  states: {
    /**
     * The actor requests the source's cluster id, its topics and their partition leaders. Fetchers that are already
     * running continue during the check.
     */
    checkingSource: {
      invoke: {
        src: 'checkSource',
        onDone: [{ guard: 'isOtherCluster', target: 'refused' }, { target: 'aligningTopics' }],
        onError: {
          target: 'away',
          actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    /**
     * The actor creates mirrors for new topics of the source, adds missing partitions, and updates their settings. It
     * replaces a mirror whose topic was deleted and created again, or whose records differ from the source's.
     * If a topic is deleted from the source, its mirror is kept. The actor also enters
     * this state when the source has turned out to be a different cluster and the host has accepted it (see `refused`).
     * In that case, a mirror from the old cluster is deleted if the new cluster has no topic with the same name.
     */
    aligningTopics: {
      invoke: {
        src: 'alignTopics',
        onDone: 'following',
        onError: {
          target: 'away',
          actions: { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
        },
      },
    },
    /**
     * The fetchers copy the records of each partition from its leader in the source. The actor checks the source again
     * after 5 seconds, or sooner if it expects a topic to appear there. It expects one when the host has just announced
     * a new topic, or when the host has listed the topics to mirror by name and one of them is still missing.
     */
    following: {
      entry: 'startFetching',
      after: { refreshInterval: 'checkingSource' },
      on: {
        'metadata.outdated': 'checkPending',
        'topic.announced': 'checkingSource',
        'selection.changed': 'checkingSource',
      },
    },
    /**
     * A fetch has failed, or has shown that the source's metadata has changed. The actor waits 50 ms before it checks
     * the source, so that one check covers the reports of many partitions.
     */
    checkPending: {
      after: { checkDelay: 'checkingSource' },
      on: { 'topic.announced': 'checkingSource', 'selection.changed': 'checkingSource' },
    },
    /**
     * The source is unreachable or rejects the login, or the mirrors could not be updated to match its topics. The
     * fetchers send no more requests. The actor retries after an exponential backoff, or as soon as the host reports
     * that the network is back. Clients can still read the existing mirrors.
     */
    away: {
      entry: 'pauseFetching',
      after: { awayBackoff: 'checkingSource' },
      on: {
        'source.reachable': 'checkingSource',
        'topic.announced': 'checkingSource',
        'selection.changed': 'checkingSource',
      },
    },
    /**
     * The source's cluster id differs from that of the cluster from which the mirrors were copied. Nothing is copied
     * until the host allows the new cluster's topics to replace the mirrors (`cluster.accepted`).
     */
    refused: {
      entry: 'stopFetching',
      on: { 'cluster.accepted': 'aligningTopics', 'selection.changed': 'checkingSource' },
    },
    /**
     * Local storage is nearly full, so copying pauses until the host reports free space. The pause leaves the remaining
     * space for data that exists only in the local cluster. That data has priority, because the source's records can
     * still be copied later.
     */
    full: { entry: 'stopFetching', on: { 'space.freed': 'checkingSource' } },
    /** Mirroring has ended, and all fetchers are stopped. The mirrors keep the records that were copied. */
    stopped: { entry: 'stopFetching', type: 'final' },
  },
});
