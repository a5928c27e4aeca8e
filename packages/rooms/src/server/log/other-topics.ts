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

export class OtherTopics {
  readonly #app: App;
  readonly #cluster: Cluster;
  readonly #logs: RoomLogs;
  #running: Promise<unknown> = Promise.resolve();
  /** The search that has not begun. One that runs may have missed what a caller knows of. */
  #next: Promise<readonly string[]> | undefined;
  #followed: Promise<unknown> = Promise.resolve();

  constructor(app: App, cluster: Cluster, logs: RoomLogs) {
    this.#app = app;
    this.#cluster = cluster;
    this.#logs = logs;
  }

  /** Includes all that were declared before the call. */
  names(): Promise<readonly string[]> {
    if (this.#next !== undefined) return this.#next;
    const next = this.#running.then(() => {
      this.#next = undefined;
      return this.#search();
    });
    this.#running = next.catch(() => {});
    return (this.#next = next);
  }

  /** Whether a request for a topic that the app lacks is worth waiting for. In doubt it is. */
  async mayHave(topic: string): Promise<boolean> {
    return (await this.names().catch(() => [topic])).includes(topic);
  }

  /** Resolves with the names of the topics of all versions, when the server has read them. */
  followAll(): Promise<string[]> {
    const followed = this.#followed.then(async () => {
      const names = await this.names();
      await this.#logs.followOthers(names, (name) => this.#factsOf(name));
      return [...this.#app.topics.keys(), ...names];
    });
    this.#followed = followed.catch(() => {});
    return followed;
  }

  async #search(): Promise<readonly string[]> {
    const names = (await this.#logs.declared()).filter((name) => !this.#app.topics.has(name));
    if (names.length === 0) return [];
    const { topics } = await this.#cluster.metadata({ topics: names });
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
