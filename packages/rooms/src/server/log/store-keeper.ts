/** Keeps the store of a followed partition fit for its log: loads it, checks it, clears it, and drops its old entries. */
import type { Logger } from '@odradek/ports';
import { DamagedStore } from '../../store/engine/port.ts';
import type { Stores } from '../../store/open-stores.ts';
import type { Remains } from '../../store/partition-store.ts';
import { UnsortedRun } from '../../store/state/long-entries.ts';
import { NOTHING_READ, type Checkpoint } from './checkpoint.ts';
import type { FollowParts } from './log-follower.ts';
import type { RouterOptions } from './record-router.ts';
import { LOST_RECORDS, type CheckOptions } from './store-check.ts';

/** A server that starts does not wait for a store that takes longer to load, for instance because it is converted. */
const SHORT_LOAD_MS = 1000;
export const FULL = 'its store cannot be written, and has no memory left';

export interface KeeperOptions
  extends CheckOptions, Pick<RouterOptions, 'partitionCount' | 'warnings'> {
  readonly stores: Pick<Stores, 'upgrade'>;
  readonly logger: Logger;
  /** The id of the topic that `partitionCount` was agreed for. */
  readonly topicId: string;
  readonly firstId: string;
  /**
   * Resolves with the first id of the topic that has replaced that one. Rejects if the servers use another number of
   * partitions for it.
   */
  readonly checkPartitions: (topicId: string, partitionCount: number) => Promise<string>;
  /** The log lacks records that the store had read. It is called when the store has forgotten them. */
  readonly onLostRecords?: (() => void) | undefined;
}

export class StoreKeeper {
  /** The id of the topic where it was created. */
  firstId: string;
  readonly #options: KeeperOptions;
  readonly #parts: FollowParts;
  #checkedTopicId: string;

  constructor(options: KeeperOptions, parts: FollowParts) {
    this.#options = options;
    this.#parts = parts;
    this.firstId = options.firstId;
    this.#checkedTopicId = options.topicId;
    options.store.onFailure = (error) => this.#onFailure(error);
    options.store.onFull = (isFull) => {
      parts.life.send({ type: isFull ? 'writes.held' : 'writes.released', reason: FULL });
      // Even a short log may now take for ever.
      if (isFull) parts.onSlow();
    };
  }

  async load(): Promise<void> {
    const { store, client, warnings } = this.#options;
    const { life } = this.#parts;
    const { clock } = client.cluster.host;
    life.send({ type: 'store.renewed' });
    this.#forgetPosition();
    const timer = clock.setTimeout(() => this.#parts.onSlow(), SHORT_LOAD_MS);
    try {
      await store.load();
      this.#takeCheckpoint();
    } catch (error) {
      if (error instanceof DamagedStore) return this.reject(error.message);
      if (this.#parts.changes.isClosed) return;
      life.send({ type: 'store.failed' });
      this.#parts.onSlow();
      warnings.warn('a store of rooms cannot be opened: its rooms wait', {
        store: store.name,
        error,
      });
      throw error;
    } finally {
      clock.clearTimeout(timer);
    }
  }

  async clear(cause: string): Promise<void> {
    const { store, client, logger } = this.#options;
    const { topic, partition } = client;
    logger.warn('the store of rooms is built again', { topic, partition, cause });
    this.#parts.life.send({ type: 'store.renewed' });
    this.#forgetPosition();
    if (cause === LOST_RECORDS) this.#options.onLostRecords?.();
    try {
      await store.clear();
    } catch (error) {
      this.reject(cause);
      this.#parts.onSlow();
      throw error;
    }
    this.#takeCheckpoint();
    this.#parts.check.reset();
  }

  /** @param isUpToDate - whether the server has followed the log without a break */
  async check(isUpToDate: () => boolean): Promise<void> {
    const { client, store, stores, warnings, partitionCount } = this.#options;
    const { life, position, check } = this.#parts;
    const { topicId, partitions } = await client.describe().catch((error: unknown) => {
      if (check.isTopicGone(error) && position.checkpoint.nextOffset > 0)
        this.reject('the topic was deleted');
      throw error;
    });
    check.noteTopic();
    if (partitions.length !== partitionCount && client.partition === 0)
      warnings.warn(
        'the number of partitions has changed, but rooms stay where they are: records in other partitions reach no page',
        { topic: client.topic, partitions: partitions.length, used: partitionCount },
      );
    const cause = await check.whyOutdated(position.checkpoint, topicId, isUpToDate());
    if (cause !== undefined) return this.reject(cause);
    if (!life.isSound) return;
    await stores.upgrade(
      store,
      async (old) => (await check.whyNotInLog(old as Checkpoint, topicId)) === undefined,
    );
    if (topicId !== this.#checkedTopicId) {
      life.send({ type: 'end.lost' });
      this.firstId = await this.#options.checkPartitions(topicId, partitions.length);
      this.#checkedTopicId = topicId;
    }
    position.moveTo({ ...position.checkpoint, topicId }, check.inherited);
  }

  /** Never rejects. */
  async expire(survey: () => Promise<Remains>): Promise<void> {
    const { store, warnings } = this.#options;
    try {
      await store.expire(survey);
    } catch (error) {
      if (this.#parts.changes.isClosed) return;
      const message = 'old entries stay in a store of rooms for another day';
      warnings.warn(message, { store: store.name, error });
    }
  }

  /** The store has to be built again. */
  reject(cause: string): void {
    this.#parts.life.send({ type: 'store.rejected', cause });
    this.#options.client.interruptFollow();
  }

  #onFailure(error: unknown): void {
    const { logger, store, client } = this.#options;
    if (error instanceof UnsortedRun) logger.info(error.message, { store: store.name });
    else logger.error('a store of rooms has failed', { store: store.name, error });
    if (error instanceof DamagedStore) return this.reject('it is damaged');
    this.#parts.life.send({ type: 'store.failed' });
    client.interruptFollow();
  }

  /** A restart disconnects the pages, so an attempt that is repeated must not cause another. */
  #forgetPosition(): void {
    const { position } = this.#parts;
    if (position.checkpoint === NOTHING_READ) return;
    position.moveTo(NOTHING_READ, undefined);
    this.#parts.onRestart();
  }

  #takeCheckpoint(): void {
    const checkpoint = this.#options.store.checkpoint as Checkpoint | undefined;
    this.#parts.position.moveTo(checkpoint ?? NOTHING_READ, this.#parts.check.inherited);
  }
}
