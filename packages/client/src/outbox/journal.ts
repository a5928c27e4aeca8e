/**
 * Reads and writes the journal of an outbox. An outbox (docs/guides/outbox.md) keeps records on a local broker until a sender
 * has uploaded them to a remote cluster. The journal is a local topic in which the sender saves its state. Every
 * journal record holds the whole state, so the last valid record is enough for recovery.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { AbortSignalLike } from '@odradek/ports';
import type { Cluster } from '../cluster/cluster.ts';
import { ClientError } from '../errors/errors.ts';
import type { Producer } from '../producer/producer.ts';
import { listOffsets } from '../cluster/list-offsets.ts';
import { readTopic } from '../reader/reader.ts';
import type { ReadRecord } from '../reader/read-options.ts';
import { EMPTY_LEDGER, upgraded } from './ledger.ts';
import { pack, unpack } from './packed-offsets.ts';
import type { JournalEvent, Ledger } from './ledger.ts';
import type { Notice } from './notice.ts';
import { OUTBOX_PARTITION } from './topics.ts';

export interface JournalRecord {
  readonly version: 1;
  /** A random name that each sender chooses when it starts. */
  readonly writer: string;
  readonly expectedOffset: number;
  readonly events: readonly JournalEvent[];
  readonly notices: readonly Notice[];
  readonly ledger: Ledger;
}

/** This sender has stopped, because another has taken over the outbox or the local storage was cleared. */
export class SenderFenced extends ClientError {
  override readonly name = 'SenderFenced';
  readonly retriable = false;
}

/** How many records are read at once to find the last valid one. Invalid ones may follow it. */
const LOOK_BACK_RECORDS = 64;
const EARLIEST = -2;
const LATEST = -1;
/**
 * Fields that contain rising local offsets. They are written as shorter text. Journals of older versions have lists of
 * numbers. A topic may have the same name as one of these fields, but its value is neither text nor a list.
 */
const OFFSETS = new Set(['locals', 'again']);

/** Returns undefined for an invalid record. */
export function toJournalRecord({ value, offset }: ReadRecord): JournalRecord | undefined {
  const record = JSON.parse(utf8Decode(value!), (key, field: unknown) =>
    OFFSETS.has(key) && typeof field === 'string' ? unpack(field) : field,
  ) as JournalRecord;
  return record.expectedOffset === offset ? record : undefined;
}

const toText = (record: JournalRecord): string =>
  JSON.stringify(record, (key, field: unknown) =>
    OFFSETS.has(key) && Array.isArray(field) ? pack(field as readonly number[]) : field,
  );

export interface JournalSource {
  readonly local: Cluster;
  readonly topic: string;
  readonly signal: AbortSignalLike;
}

/**
 * The start and the end of the journal, and its last valid record. That record has everything except the results of
 * earlier entries.
 */
export async function latestOf(source: JournalSource): Promise<{
  readonly startOffset: number;
  readonly endOffset: number;
  readonly latest: JournalRecord | undefined;
}> {
  const endOffset = await offsetOf(source, LATEST);
  const startOffset = await offsetOf(source, EARLIEST);
  for (let to = endOffset; to > startOffset; to -= LOOK_BACK_RECORDS) {
    const found = await recordsOf(source, Math.max(startOffset, to - LOOK_BACK_RECORDS), to);
    if (found.length > 0) return { startOffset, endOffset, latest: found.at(-1) };
  }
  return { startOffset, endOffset, latest: undefined };
}

/** Returns valid records only. */
async function recordsOf(
  source: JournalSource,
  from: number,
  to: number,
): Promise<readonly JournalRecord[]> {
  const found: JournalRecord[] = [];
  for await (const records of readJournal(source, from, to)) found.push(...records);
  return found;
}

export async function* readJournal(
  { local, topic, signal }: JournalSource,
  from: number,
  to: number,
): AsyncGenerator<readonly JournalRecord[], void, undefined> {
  const options = { topic, from: { offset: from }, until: { offset: to }, signal };
  for await (const records of readTopic(local, options))
    yield records.flatMap((record) => toJournalRecord(record) ?? []);
}

async function offsetOf({ local, topic }: JournalSource, timestamp: number): Promise<number> {
  const offsets = await listOffsets(local, topic, [OUTBOX_PARTITION], timestamp);
  return offsets.get(OUTBOX_PARTITION) ?? 0;
}

/**
 * Writes the journal, and stops a sender that another sender has replaced (with the error `SenderFenced`). Only one may
 * run at a time, because two senders would deliver everything twice. For example, a tab hangs, another tab takes its
 * place, and then the first tab continues.
 *
 * Each record contains the offset that the sender expects for this record. If another sender has written in the
 * meantime, the record gets a higher offset and is invalid. The sender of the invalid record notices this before it
 * sends anything to the remote cluster.
 */
export class Journal {
  readonly #source: JournalSource;
  readonly #producer: Producer;
  readonly #writer: string;
  #expectedOffset = 0;
  #topicId: string | undefined;

  constructor(producer: Producer, source: JournalSource) {
    this.#source = source;
    this.#producer = producer;
    const { random } = source.local.host;
    this.#writer = `${random.uint32().toString(16)}-${random.uint32().toString(16)}`;
  }

  /** Returns the last ledger. From now on, this writer continues the journal. */
  async recover(): Promise<Ledger> {
    this.#topicId = await this.#currentTopicId();
    const { endOffset, latest } = await latestOf(this.#source);
    this.#expectedOffset = endOffset;
    return upgraded(latest?.ledger ?? EMPTY_LEDGER);
  }

  /** Rejects with `SenderFenced` when another sender has written, or the storage was cleared. */
  async write(record: Omit<JournalRecord, 'version' | 'writer' | 'expectedOffset'>): Promise<void> {
    for (;;) {
      // In a new journal, the old position would make every later sender skip the first new entries.
      if ((await this.#currentTopicId()) !== this.#topicId)
        throw new SenderFenced('the storage of this outbox was cleared: start a new sender');
      const expectedOffset = this.#expectedOffset;
      const whole: JournalRecord = { version: 1, writer: this.#writer, expectedOffset, ...record };
      const { offset } = await this.#producer.send(this.#source.topic, {
        value: utf8Encode(toText(whole)),
        partition: OUTBOX_PARTITION,
      });
      this.#expectedOffset = offset + 1;
      if (offset === expectedOffset) return;
      // The record between may be from this writer: it was written, but its acknowledgement was lost.
      const between = await recordsOf(this.#source, expectedOffset, offset);
      if (between.some(({ writer }) => writer !== this.#writer))
        throw new SenderFenced(
          'another sender has taken over this outbox: only one may run at a time',
        );
    }
  }

  async #currentTopicId(): Promise<string | undefined> {
    const { local, topic } = this.#source;
    return (await local.topic(topic)).topicId;
  }
}
