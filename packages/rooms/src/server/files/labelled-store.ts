/**
 * Keeps a server from using the wrong store, which lacks the earlier files, and whose uploads the other servers would miss.
 * Each call waits until the store is known to have the log's label (files/store-label.ts).
 */
import { bytesToHex } from '@noble/hashes/utils.js';
import { ClientClosed } from '@odradek/client';
import type { BlobInfo, BlobStore, ByteRange, Clock, Logger, Random } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode } from '@odradek/protocol/core';
import { labelKeyOf, hasObject, type StoreLabel } from '../../files/store-label.ts';
import type { RoomLogs } from '../log/room-logs.ts';

export interface BlobsPlace {
  readonly location: string;
  /** The operator has decided that this is the app's store, whatever the labels say. */
  readonly isAdopted: boolean;
  /** Whether a copy of the log would use this very store. A copy of a data folder has its own files. */
  readonly isShared: boolean;
}

interface Parts {
  readonly app: { readonly name: string };
  readonly logs: RoomLogs;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** A room of the state topic that no page can name. `odradek move` reads the row, too. */
const ROOM = '\u0000files';
const KEY = 'store';
const RETRY_MS = 2000;
const ADOPT = 'start once with odradek.files.store.adopt=true (docs/operating/files.md)';

/** To be called when the state topic has been read. */
export function labelIn({ state }: RoomLogs): StoreLabel | undefined {
  const value = state.partition.peek(({ rows }) => rows.get(ROOM, KEY))?.record.value;
  return value ? (JSON.parse(utf8Decode(value)) as StoreLabel) : undefined;
}

export function labelledStoreOf(
  {
    blobs,
    blobsPlace,
  }: { readonly blobs?: BlobStore | undefined; readonly blobsPlace?: BlobsPlace | undefined },
  whenServing: () => Promise<Parts>,
): LabelledStore | undefined {
  return blobs && blobsPlace && new LabelledStore(blobs, blobsPlace, whenServing);
}

export class LabelledStore implements BlobStore {
  readonly #blobs: BlobStore;
  readonly #place: BlobsPlace;
  readonly #whenServing: () => Promise<Parts>;
  #check: Promise<void> | undefined;
  /** After a failed check, when the next one may begin. */
  #retryAtMs = Infinity;
  #reported: string | undefined;

  constructor(blobs: BlobStore, place: BlobsPlace, whenServing: () => Promise<Parts>) {
    this.#blobs = blobs;
    this.#place = place;
    this.#whenServing = whenServing;
  }

  /** Checks in the background and logs a failure, so rooms are served while the store is down. */
  open(): void {
    this.#checked().catch(() => {});
  }

  async put(key: string, chunks: readonly Uint8Array[]): Promise<void> {
    return (await this.#checked()).put(key, chunks);
  }

  async get(key: string, range?: ByteRange): Promise<AsyncIterable<Uint8Array> | undefined> {
    return (await this.#checked()).get(key, range);
  }

  async *list(prefix: string): AsyncIterable<BlobInfo> {
    yield* (await this.#checked()).list(prefix);
  }

  async delete(keys: readonly string[]): Promise<void> {
    return (await this.#checked()).delete(keys);
  }

  async #checked(): Promise<BlobStore> {
    const parts = await this.#whenServing();
    const { clock, logger } = parts;
    if (this.#check === undefined || clock.monotonicMs() >= this.#retryAtMs) {
      this.#retryAtMs = Infinity;
      this.#check = this.#verify(parts).catch((cause: unknown) => {
        this.#retryAtMs = clock.monotonicMs() + RETRY_MS;
        if (cause instanceof ClientClosed) throw cause;
        const message = `this server cannot use ${this.#place.location} for files: ${messageOf(cause)}`;
        if (message !== this.#reported) logger.error(`NO FILES: ${message}`);
        this.#reported = message;
        throw new Error(message, { cause });
      });
    }
    await this.#check;
    return this.#blobs;
  }

  async #verify(parts: Parts): Promise<void> {
    const { app, logs, logger } = parts;
    const { location, isAdopted } = this.#place;
    const has = (id: string): Promise<boolean> => hasObject(this.#blobs, labelKeyOf(app.name, id));
    // A read comes first, because a write makes some servers of S3 create a misspelt bucket.
    await has('probe');
    await logs.state.partition.sync();
    let label = labelIn(logs);
    if (label === undefined || (isAdopted && !(await has(label.id))))
      label = await this.#replace(parts, label);
    if (!(await has(label.id)))
      throw new Error(
        `it is not the store that the app has used, which was at ${label.location}. Give all servers that store, or bring its files here with \`odradek files copy\`. To go on without them, ${ADOPT}`,
      );
    // The store from which this one was copied lacks the new label, so no server goes back to it.
    if (label.location !== location)
      await this.#replace(parts, label).catch((error: unknown) => {
        if (error instanceof ClientClosed) throw error;
        logger.warn('the new place of the files cannot be noted', { error });
      });
  }

  /** Returns the label of another server, if that was faster. Earlier labels stay in the store, for restored logs. */
  async #replace(
    { app, logs, random }: Parts,
    earlier: StoreLabel | undefined,
  ): Promise<StoreLabel> {
    const label = { id: bytesToHex(random.bytes(16)), location: this.#place.location };
    await this.#blobs.put(labelKeyOf(app.name, label.id), []);
    await logs.changeState(ROOM, KEY, (stored) =>
      stored === JSON.stringify(earlier) ? JSON.stringify(label) : undefined,
    );
    await logs.state.partition.sync();
    return labelIn(logs)!;
  }
}
