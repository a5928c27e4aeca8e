/**
 * A cluster link copies topics from one cluster to another. This file implements inbound links, which copy from a
 * remote cluster to this broker. Such a link uses `Mirror` to copy the records, and every few seconds it also copies
 * the committed offsets of the remote cluster's consumer groups.
 */
import { messageOf } from '@odradek/ports/errors';
import { isPattern, nameSelector, topicSelector } from '../../metadata/topic-patterns.ts';
import { Mirror } from '../../mirror/mirror.ts';
import type { MirrorSnapshot } from '../../mirror/snapshot.ts';
import type { LinkNode } from '../../metadata/nodes.ts';
import { periodically, type PeriodicTask } from '../../scheduling/periodically.ts';
import { untilComplete } from './completion.ts';
import { GroupOffsets } from './group-offsets.ts';
import type { LinkRunner } from './link-runner.ts';
import type { LinkSource, OpenLinkSource } from './link-source.ts';
import type { LinkSnapshot, RunningLink } from './running-link.ts';
import type { LinkServices } from './services.ts';

/** Interval between copies of the groups' offsets. */
const GROUPS_MS = 3_000;

const STATES: Readonly<Record<MirrorSnapshot['state'], LinkSnapshot['state']>> = {
  connecting: 'connecting',
  following: 'copying',
  away: 'away',
  refused: 'refused',
  full: 'away',
};

/** Runs links with the direction `from`: the topics come from the other cluster. */
export const copyingLinks = (open: OpenLinkSource): LinkRunner => ({
  async check(link) {
    (await open(link)).close();
  },
  run: async (services, link) => new CopyingLink(services, link, open),
});

interface Parts {
  readonly source: LinkSource;
  readonly mirror: Mirror;
  readonly groups: GroupOffsets;
  readonly copyingGroups: PeriodicTask;
}

class CopyingLink implements RunningLink {
  readonly #services: LinkServices;
  readonly #link: LinkNode;
  readonly #isWanted: (topic: string) => boolean;
  readonly #started: Promise<void>;
  /** Undefined until the source is open. */
  #parts: Parts | undefined;
  #openFailure: string | undefined;
  #groupsFailure: string | undefined;
  /** What `finish` waits for. */
  #waitingFor: string | undefined;
  #isStopped = false;

  constructor(services: LinkServices, link: LinkNode, open: OpenLinkSource) {
    this.#services = services;
    this.#link = link;
    this.#isWanted = topicSelector(link.topics);
    this.#started = open(link).then(
      (source) => this.#start(source),
      (error: unknown) => {
        this.#openFailure = messageOf(error);
        services.logger.error('the link cannot start', { reason: this.#openFailure });
      },
    );
  }

  getSnapshot(): LinkSnapshot {
    if (this.#openFailure !== undefined)
      return { state: 'refused', reason: this.#openFailure, topics: [] };
    const { state, reason, topics } = this.#status;
    const advice = state === 'refused' ? `. ${OTHER_CLUSTER_ADVICE}` : '';
    const stalled = topics.find((it) => it.state === 'mirrored' && it.reason !== undefined);
    const stall = stalled && `topic "${stalled.topic}": ${stalled.reason}`;
    const shown = (reason && reason + advice) ?? this.#waitingFor ?? stall ?? this.#groupsFailure;
    return {
      state: STATES[state],
      ...(shown !== undefined && { reason: shown }),
      topics: topics.map(({ topic, lag, state: topicState, reason: why }) => {
        // Until the source has answered, it is not known whether it has the topic.
        const isMissing = topicState === 'missing' && state === 'following';
        const problem = isMissing ? 'the source does not have this topic' : why;
        return {
          topic,
          ...(lag !== undefined && { lag }),
          ...(problem !== undefined && { reason: problem }),
        };
      }),
    };
  }

  async finish(): Promise<void> {
    await this.#started;
    if (this.#parts === undefined) throw new Error(this.#openFailure ?? 'the link was stopped');
    const { source, mirror, groups } = this.#parts;
    const { state, reason } = this.#status;
    if (state === 'refused') throw new Error(`${reason}. ${OTHER_CLUSTER_ADVICE}`);
    try {
      await untilComplete({
        services: this.#services,
        source,
        topics: this.#topics,
        isWanted: this.#isWanted,
        isVerified: (topic) => mirror.isVerified(topic),
        onMissing: (topic) => mirror.announce(topic),
        onIncomplete: (why) => (this.#waitingFor = why),
        isStopped: () => this.#isStopped,
      });
    } finally {
      this.#waitingFor = undefined;
    }
    if (this.#link.groups.length > 0) await groups.copy();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    // The mirror closes the source, which ends all requests to it.
    this.#parts?.mirror.stop();
    await this.#parts?.copyingGroups.stop();
  }

  /** A link whose login is rejected counts as `away`, because it tries again by itself. */
  get #status(): typeof NOT_OPEN {
    const status = this.#parts?.mirror.getSnapshot() ?? NOT_OPEN;
    const isRejected = status.state === 'refused' && !status.reason?.startsWith('OtherCluster');
    return isRejected ? { ...status, state: 'away' } : status;
  }

  /** Null if the link has patterns, and must ask for all topics. */
  get #topics(): readonly string[] | null {
    const { topics } = this.#link;
    return topics.some(isPattern) ? null : topics;
  }

  #start(source: LinkSource): void {
    if (this.#isStopped) return source.close();
    const { clock, logger, image } = this.#services;
    const isGroupWanted = nameSelector(this.#link.groups);
    const groups = new GroupOffsets({
      services: this.#services,
      source,
      isWanted: isGroupWanted,
      isCopied: (topic) => this.#isWanted(topic) && image.topics.get(topic)?.mirrorOf !== undefined,
    });
    this.#parts = {
      source,
      mirror: new Mirror({
        services: this.#services,
        source,
        topics: this.#topics,
        isWanted: this.#isWanted,
        copiesProducerSettings: true,
        keepsUnusedTopics: true,
      }),
      groups,
      copyingGroups: periodically(
        'the copy of group offsets',
        () => GROUPS_MS,
        clock,
        logger,
        () => this.#copyGroups(groups),
      ),
    };
  }

  async #copyGroups(groups: GroupOffsets): Promise<void> {
    if (this.#link.groups.length === 0) return;
    // The mirror reports an unreachable source.
    if (this.#parts?.mirror.getSnapshot().state !== 'following') return;
    try {
      await groups.copy();
      this.#groupsFailure = undefined;
    } catch (error) {
      if (this.#isStopped) return;
      const reason = `the offsets of groups are not up to date: ${messageOf(error)}`;
      if (reason !== this.#groupsFailure) this.#services.logger.warn(reason);
      this.#groupsFailure = reason;
    }
  }
}

const OTHER_CLUSTER_ADVICE =
  'Delete these topics, or promote them with --force, before you copy from another cluster';

const NOT_OPEN: Pick<MirrorSnapshot, 'state' | 'reason' | 'topics'> = {
  state: 'connecting',
  topics: [],
};
