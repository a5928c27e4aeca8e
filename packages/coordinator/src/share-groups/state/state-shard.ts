/**
 * The share coordinator stores the state of each share partition (a topic partition as read by one share group) in the
 * topic __share_group_state. A `StateShard` manages one partition of that topic while this broker is its leader. It
 * keeps the committed states in memory and tracks in-flight appends.
 */
import { ErrorCode } from '@odradek/protocol';
import { AppendQueue } from '../../shards/append-queue.ts';
import { groupErrorOf } from '../../shards/append-errors.ts';
import type { RecordBytes } from '../../shards/record-bytes.ts';
import type { SharePartitionKey } from '../partitions/persister.ts';
import type { Decision, DecisionContext } from './decisions.ts';
import { snapshotAgain, tombstone } from './decisions.ts';
import type { ShareStateHost } from './host.ts';
import { encodeShareState } from './records.ts';
import type { KnownShareState, ShareStateRecord } from './share-state.ts';
import { nameOf, StateTable } from './state-table.ts';
import type { StateEntry } from './state-table.ts';
import { Turns } from './turns.ts';

const APPENDS_IN_FLIGHT_MAX = 10_000;
/** The number of requests for one share partition that may wait for their turn. */
const WAITING_REQUESTS_MAX = 100;
/** A batch ends with the record that exceeds this size. A single state is much smaller than the largest batch. */
const BATCH_BYTES = 256 * 1024;
/** The number of states that are written again at a time. */
const REWRITTEN_AT_ONCE = 500;

export interface Outcome {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
  /** The committed state. Undefined after an error. */
  readonly state: KnownShareState | undefined;
}

interface WrittenRecord {
  readonly record: ShareStateRecord;
  readonly bytes: RecordBytes;
  readonly settled: (errorCode: ErrorCode) => void;
  offset: number;
}

export class StateShard {
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly logger: ShareStateHost['logger'];
  readonly states = new StateTable();
  readonly #host: ShareStateHost;
  readonly #queue: AppendQueue<WrittenRecord>;
  readonly #turns = new Turns(WAITING_REQUESTS_MAX);
  /** Records of this turn of the event loop. They are appended together. */
  #gathered: WrittenRecord[] = [];
  #deletedBelow = 0;
  #state: 'loading' | 'active' | 'closed' = 'loading';

  constructor(partition: number, leaderEpoch: number, host: ShareStateHost) {
    this.partition = partition;
    this.leaderEpoch = leaderEpoch;
    this.logger = host.logger.child({ partition: `__share_group_state-${partition}` });
    this.#host = host;
    this.#queue = new AppendQueue({
      clock: host.clock,
      append: (records) => this.#write(records),
      replay: ({ record, offset }) => this.states.replay(record, offset),
      concluded: (records) => {
        for (const { record } of records) this.#turns.end(nameOf(record.key));
      },
      inFlightMax: () => APPENDS_IN_FLIGHT_MAX,
      timeoutMs: () => host.config.writeTimeoutMs,
    });
  }

  /** NONE, or the error for all requests to this partition. */
  get errorCode(): ErrorCode {
    if (this.#state === 'active') return ErrorCode.NONE;
    return this.#state === 'loading'
      ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
      : ErrorCode.NOT_COORDINATOR;
  }

  /** The log was read. */
  activate(): void {
    this.#state = 'active';
  }

  close(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#queue.close(ErrorCode.NOT_COORDINATOR);
    this.#turns.endAll();
  }

  /**
   * Decides when all earlier changes of the share partition have an outcome. Resolves when the decision is committed.
   */
  change(key: SharePartitionKey, decide: (context: DecisionContext) => Decision): Promise<Outcome> {
    return new Promise((resolve) => {
      const answer = (errorCode: ErrorCode, errorMessage: string | null = null): void =>
        resolve({
          errorCode,
          errorMessage,
          state: errorCode === ErrorCode.NONE ? this.states.get(key) : undefined,
        });
      const isTaken = this.#turns.take(nameOf(key), () => {
        if (this.#state !== 'active') return answer(this.errorCode);
        const decision = decide(this.#context(key));
        if (decision.type === 'refuse') answer(decision.errorCode, decision.message);
        else if (decision.type === 'keep') answer(ErrorCode.NONE);
        else this.#append(decision.record, (appendError) => answer(groupErrorOf(appendError)));
      });
      if (!isTaken)
        answer(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'too many requests for this share partition');
    });
  }

  /** Answers a request that changes nothing, without a wait for changes in progress. */
  look(key: SharePartitionKey, decide: (context: DecisionContext) => Decision): Outcome {
    const decision = decide(this.#context(key));
    return decision.type === 'refuse'
      ? { errorCode: decision.errorCode, errorMessage: decision.message, state: undefined }
      : { errorCode: ErrorCode.NONE, errorMessage: null, state: this.states.get(key) };
  }

  /** Deletes the states of topics that no longer exist. */
  async forgetDeletedTopics(): Promise<void> {
    const deleted = [...this.states.topicIds].filter(
      (topicId) => this.#host.partitionCount(topicId) === undefined,
    );
    for (const topicId of deleted)
      await this.#rewrite(this.states.ofTopic(topicId), ({ key }) => tombstone(key));
  }

  /**
   * Writes old snapshots again, so that the log before them can be deleted. Otherwise one state that never changes
   * would keep the whole log. This happens only if newer records have replaced most of the log. So it removes more
   * records than it writes.
   */
  async renewColdSnapshots(): Promise<void> {
    const nowMs = this.#host.clock.wallTimeMs();
    const isCold = ({ state }: StateEntry): boolean =>
      nowMs - state.writeTimestampMs >= this.#host.config.coldSnapshotIntervalMs;
    if (this.states.recordsReplaced <= this.states.recordsNeeded) return;
    await this.#rewrite(takeWhile(this.states, isCold), ({ key, state }) =>
      snapshotAgain(key, state, nowMs),
    );
  }

  /** Deletes the beginning of the log that no state needs. */
  async prune(): Promise<void> {
    const below = this.states.neededFrom;
    if (this.#state !== 'active' || below <= this.#deletedBelow) return;
    const errorCode = await this.#host.deleteRecords(this.partition, below);
    if (errorCode === ErrorCode.NONE) this.#deletedBelow = below;
    else this.logger.debug('could not delete old records of share groups', { below, errorCode });
  }

  #context(key: SharePartitionKey): DecisionContext {
    const { config, clock } = this.#host;
    return {
      key,
      state: this.states.get(key),
      partitionExists: key.partition < (this.#host.partitionCount(key.topicId) ?? 0),
      updatesPerSnapshot: config.updatesPerSnapshot,
      nowMs: clock.wallTimeMs(),
    };
  }

  /** Writes one record for each entry, with a limited number at a time. Stops after the first failure. */
  async #rewrite(
    entries: Iterable<StateEntry>,
    recordOf: (entry: StateEntry) => ShareStateRecord,
  ): Promise<void> {
    const all = [...entries];
    for (let at = 0; at < all.length && this.#state === 'active'; at += REWRITTEN_AT_ONCE) {
      const outcomes = await Promise.all(
        all.slice(at, at + REWRITTEN_AT_ONCE).map((entry) =>
          this.change(entry.key, ({ state }) =>
            // A state that has changed since then has new records.
            state === entry.state ? { type: 'write', record: recordOf(entry) } : { type: 'keep' },
          ),
        ),
      );
      if (outcomes.some((it) => it.errorCode !== ErrorCode.NONE)) return;
    }
  }

  #append(record: ShareStateRecord, settled: (errorCode: ErrorCode) => void): void {
    const bytes = encodeShareState(record);
    this.#turns.begin(nameOf(record.key));
    if (this.#gathered.length === 0) void Promise.resolve().then(() => this.#appendGathered());
    this.#gathered.push({ record, bytes, settled, offset: -1 });
  }

  #appendGathered(): void {
    const gathered = this.#gathered;
    this.#gathered = [];
    let begin = 0;
    let sizeBytes = 0;
    for (const [index, { bytes }] of gathered.entries()) {
      sizeBytes += bytes.key.length + (bytes.value?.length ?? 0);
      if (sizeBytes < BATCH_BYTES && index < gathered.length - 1) continue;
      const batch = gathered.slice(begin, index + 1);
      this.#queue.append(batch, (errorCode) => {
        for (const { settled } of batch) settled(errorCode);
      });
      begin = index + 1;
      sizeBytes = 0;
    }
  }

  async #write(records: readonly WrittenRecord[]): Promise<ErrorCode> {
    try {
      const { errorCode, baseOffset } = await this.#host.append(
        this.partition,
        records.map((it) => it.bytes),
      );
      for (const [index, it] of records.entries()) it.offset = baseOffset + index;
      return errorCode;
    } catch (error) {
      this.logger.error('could not append states of share groups', { error });
      return ErrorCode.UNKNOWN_SERVER_ERROR;
    }
  }
}

function* takeWhile<T>(
  all: Iterable<T>,
  test: (item: T) => boolean,
): Generator<T, void, undefined> {
  for (const item of all) {
    if (!test(item)) return;
    yield item;
  }
}
