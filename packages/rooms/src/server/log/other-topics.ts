/**
 * Finds the topics that other versions of the app have, and this one lacks. Each server notes its topics in the state
 * topic before it serves a page. A topic counts until an operator deletes it.
 */
import { Admin, type Cluster } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol/core';
import type { App } from '../../app/rules.ts';
import type { TopicFacts } from './create-topics.ts';
import type { RoomLogs } from './room-logs.ts';
import { storedTopic } from '../../operator/stored-topic.ts';
import { sharingRuns } from '../waiting.ts';
import { despiteLeaderChange } from './leader-change.ts';

export class OtherTopics {
  readonly #app: App;
  readonly #cluster: Cluster;
  readonly #logs: RoomLogs;
  /** Includes all that were declared before the call. */
  readonly #names = sharingRuns(() => this.#search());

  /** Resolves with the names of the topics of all versions, when the server follows them. Their stores may be behind. */
  readonly followAll: () => Promise<readonly string[]> = sharingRuns(async () => {
    const names = await this.#names();
    await this.#logs.followOthers(names, (name) => this.#factsOf(name));
    return [...this.#app.topics.keys(), ...names];
  });

  constructor(app: App, cluster: Cluster, logs: RoomLogs) {
    this.#app = app;
    this.#cluster = cluster;
    this.#logs = logs;
  }

  /** Resolves with true when the server has read the topic, and with false if no version has it. */
  async read(topic: string): Promise<boolean> {
    if (!(await this.followAll()).includes(topic)) return false;
    await Promise.all(this.#logs.partitionsOf(topic).map(({ partition }) => partition.sync()));
    return true;
  }

  /** Whether a request for a topic that the app lacks is worth waiting for. In doubt it is. */
  async mayHave(topic: string): Promise<boolean> {
    return (await this.#names().catch(() => [topic])).includes(topic);
  }

  async #search(): Promise<readonly string[]> {
    const names = (await this.#logs.declared()).filter((name) => !this.#app.topics.has(name));
    if (names.length === 0) return [];
    const { topics } = await despiteLeaderChange(this.#logs.state.partition, () =>
      this.#cluster.metadata({ topics: names }),
    );
    const isDeleted = (name: string): boolean =>
      topics.some(
        (it) => it.name === name && it.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      );
    return names.filter((name) => !isDeleted(name));
  }

  async #factsOf(name: string): Promise<TopicFacts> {
    const stored = await storedTopic(this.#cluster, new Admin(this.#cluster), name);
    return { ...stored, hasRows: stored.isCompacted };
  }
}
