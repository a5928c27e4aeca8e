/**
 * One partition of the topic of states, as its owner reads and writes it. Each partition has its own transactional id.
 * To begin a transaction with it fences the owner before, and ends that owner's last transaction either way.
 */
import { Consumer, type ConsumerRecord, type ProducerRecord } from '@odradek/client';
import { abortable } from '@odradek/client/internals';
import { Transactions } from '@odradek/client/transactions';
import type { AbortSignalLike } from '@odradek/ports';
import { utf8Decode, utf8Encode, utf8Length } from '@odradek/protocol/core';
import { MARK_HEADER, SEPARATOR, type Mark } from '@odradek/rooms/records';
import { ActorError } from '../errors.ts';
import { DUE_HEADER, REVISION_HEADER, STATE_KEY } from '../records/stored-actor.ts';
import { PREFIX } from '../records/topics.ts';
import type { Resident } from '../step/resident.ts';
import { ActorIndex, type Progress } from './actor-index.ts';
import { Checkpoints } from './checkpoints.ts';
import type { KindContext } from './context.ts';
import { readRecords } from './read-records.ts';
import type { Outgoing } from './targets.ts';

/** An open transaction delays the readers of all partitions that it has written to. */
const TRANSACTION_TIMEOUT_MS = 15_000;
const SCAN_BYTES = 2 * 1024 * 1024;
/** What a record costs a reader besides its value. */
const RECORD_BYTES = 100;
const PROGRESS_KEY = `${SEPARATOR}progress`;
const CLAIM_KEY = `${SEPARATOR}claim`;
const KEY_END = SEPARATOR + STATE_KEY;

/** A record is not where the index says. Its room was deleted, or the checkpoint is older than the tombstones. */
export class StaleIndex extends ActorError {}

export class StateLog {
  index: ActorIndex;
  readonly #context: KindContext;
  readonly #partition: number;
  readonly #transactions: Transactions;
  readonly #keyStart: string;
  #checkpoints: Checkpoints | undefined;

  constructor(context: KindContext, partition: number) {
    const { cluster, kind } = context;
    const id = `${PREFIX}${kind.name}.${partition}`;
    this.index = new ActorIndex(cluster.host.random);
    this.#context = context;
    this.#partition = partition;
    this.#transactions = new Transactions(cluster, { id, timeoutMs: TRANSACTION_TIMEOUT_MS });
    this.#keyStart = `${kind.name}/`;
  }

  /** Takes the partition from its owner, and builds the index. */
  async claim(isIndexStale: boolean, signal: AbortSignalLike): Promise<void> {
    const { cluster, topics } = this.#context;
    const { topicId } = await abortable(cluster.topic(topics.state), signal);
    // A former leader that is cut off shows too short a log, but cannot commit. So the end is found by writing.
    const transaction = await abortable(this.#transactions.begin(), signal);
    const written = transaction.sendRecord(topics.state, this.#mark(CLAIM_KEY, {}));
    await transaction.commit();
    const endOffset = known((await written).offset);
    this.#checkpoints = new Checkpoints(this.#context, this.#partition, topicId);
    if (!isIndexStale)
      this.index = (await abortable(this.#checkpoints.read(endOffset), signal)) ?? this.index;
    await this.#scan(endOffset, signal);
    if (isIndexStale) this.index.tailBytes = Infinity;
    this.#checkpoints.consider(this.index);
  }

  /** Calls `visit` with the record of each id. The index must have them all. */
  async read(ids: readonly string[], visit: (id: string, record: string) => void): Promise<void> {
    const { cluster, topics } = this.#context;
    const missing = new Map(ids.map((id) => [this.index.offsets.get(id)!, id]));
    const place = { topic: topics.state, partition: this.#partition };
    await readRecords(cluster, place, [...missing.keys()], ({ offset, key, value }) => {
      const id = missing.get(offset)!;
      if (key === null || value === null || utf8Decode(key) !== this.#keyOf(id)) return;
      missing.delete(offset);
      visit(id, utf8Decode(value));
    });
    for (const [offset, id] of missing)
      throw new StaleIndex(`${topics.state} does not have ${id} at offset ${offset}`);
  }

  /** Stores everything or nothing. */
  async store(
    changed: readonly Resident[],
    outgoing: readonly Outgoing[],
    progress: Progress,
  ): Promise<void> {
    const { index } = this;
    const { state } = this.#context.topics;
    const transaction = await this.#transactions.begin();
    const keys = encodeAll(changed.map(({ id }) => this.#keyOf(id)));
    const values = encodeAll(changed.map(({ record }) => record ?? ''));
    const records = changed.map((actor, at) => this.#recordOf(actor, keys[at]!, values[at]!));
    const writes = records.map((record) => transaction.sendRecord(state, record));
    const last = transaction.sendRecord(state, this.#mark(PROGRESS_KEY, progress));
    // The commit rejects if any of them does.
    for (const { topic, record } of outgoing) void transaction.sendRecord(topic, record);
    await transaction.commit();
    const written = await Promise.all(writes);
    for (const [at, { id, dueMs }] of changed.entries()) {
      const { value } = records[at]!;
      if (value === null) index.remove(id);
      else index.put(id, known(written[at]!.offset), dueMs);
      index.tailBytes += RECORD_BYTES + (value?.length ?? 0);
    }
    index.tailBytes += 3 * RECORD_BYTES;
    index.nextOffset = known((await last).offset) + 1;
    index.progress = progress;
    this.#checkpoints!.consider(index);
  }

  close(): void {
    this.#checkpoints?.close();
  }

  async #scan(endOffset: number, signal: AbortSignalLike): Promise<void> {
    const { cluster, topics } = this.#context;
    const place = { topic: topics.state, partition: this.#partition };
    const consumer = new Consumer(cluster, { from: 'earliest', partitionMaxBytes: SCAN_BYTES });
    try {
      await consumer.assign([place], { signal });
      consumer.seek(place, this.index.nextOffset);
      while (this.index.nextOffset <= endOffset)
        for (const record of (await consumer.poll(signal))!.records) {
          this.#apply(record);
          consumer.finished(record);
        }
    } finally {
      await consumer.close({ abandon: true });
    }
  }

  #apply({ offset, key, value, headers }: ConsumerRecord): void {
    const { index } = this;
    index.nextOffset = offset + 1;
    index.tailBytes += RECORD_BYTES + (value?.length ?? 0);
    const name = key === null ? '' : utf8Decode(key);
    if (name === PROGRESS_KEY) index.progress = JSON.parse(utf8Decode(value!)) as Progress;
    if (!name.startsWith(this.#keyStart) || !name.endsWith(KEY_END)) return;
    // A slice of the name would keep the whole name in memory.
    const id = utf8Decode(key!.subarray(this.#keyStart.length, -KEY_END.length));
    const due = headers.find((header) => header.key === DUE_HEADER)?.value;
    if (value === null) index.remove(id);
    else index.put(id, offset, due ? Number(utf8Decode(due)) : Infinity);
  }

  #keyOf(id: string): string {
    return this.#keyStart + id + KEY_END;
  }

  #recordOf(
    { born, dueMs, revision }: Resident,
    key: Uint8Array,
    value: Uint8Array,
  ): ProducerRecord {
    const partition = this.#partition;
    if (born === undefined)
      return { key, value: null, partition, headers: [header(REVISION_HEADER, revision)] };
    const headers = dueMs === Infinity ? [] : [header(DUE_HEADER, dueMs)];
    return { key, value, partition, headers };
  }

  #mark(key: string, value: object): ProducerRecord {
    return {
      key: utf8Encode(key),
      value: utf8Encode(JSON.stringify(value)),
      partition: this.#partition,
      headers: [header(MARK_HEADER, 'progress' satisfies Mark)],
    };
  }
}

/** One buffer for all costs much less than one for each. */
function encodeAll(texts: readonly string[]): Uint8Array[] {
  const whole = texts.join('');
  const bytes = utf8Encode(whole);
  const isAscii = bytes.length === whole.length;
  let end = 0;
  return texts.map((text) =>
    bytes.subarray(end, (end += isAscii ? text.length : utf8Length(text))),
  );
}

const header = (key: string, value: string | number): { key: string; value: Uint8Array } => ({
  key,
  value: utf8Encode(String(value)),
});

/** A broker that has recognised a repeated batch may not say where it is. The next term reads that from the log. */
function known(offset: number): number {
  if (offset < 0) throw new ActorError('the broker has not told the offset of a record');
  return offset;
}
