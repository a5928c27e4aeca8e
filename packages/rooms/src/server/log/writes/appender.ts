/**
 * Appends the decided writes of a partition.
 *
 * All servers use the same producer id, with the sequence number that follows the last batch which they have read. So
 * the broker appends a batch only if its server has seen all batches of all servers. A write is done when the follower
 * gets its record. Until then it is sent again, whatever has happened to earlier attempts.
 *
 * In the leader's process, a batch goes into a pipeline as soon as the disk is free. Elsewhere, and after any trouble,
 * one batch is sent at a time.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { assert } from '../../invariants.ts';
import type { FollowedPartition } from '../followed-partition.ts';
import { isTooLarge } from '../log-port.ts';
import { changeIn } from '../change-marks.ts';
import { CALLER_WRITER, claimOfEvent, parseProof, type LogRecord } from '../log-record.ts';
import type { RightOfWay, Traffic } from './right-of-way.ts';
import type { RareWarnings } from '../../rare-warnings.ts';
import { Queue, type Queued } from '../../queue.ts';
import { SmallMap } from '../../small-map.ts';
import { Later, retryPauseMs } from '../../waiting.ts';
import { WorkBudget } from '../../work-budget.ts';
import { BatchSender, READ_BACK_MS } from './batch-sender.ts';
import { DecidedLanes, type Batch } from './decided-lanes.ts';
import { Lane, claimOf, type LaneOptions } from './lane.ts';
import { Pipeline } from './pipeline.ts';
import { RowQueues } from './row-queues.ts';
import type { Write, Writer } from './write.ts';

const RETRY_MS_MAX = 2000;
const LOSSES_BEFORE_ASKING = 2;
const FAILURES_BEFORE_NOTICE = 3;
const REQUEST_INTERVAL_MS = 4;

export interface AppenderOptions {
  readonly warnings: RareWarnings;
  readonly rightOfWay: RightOfWay;
  /** The writer with this key, if it is connected to this server. */
  readonly writerOf: (key: string) => Writer | undefined;
}

/** A partition, as the server reads and writes it. */
export interface RoomLog {
  readonly partition: FollowedPartition;
  readonly appender: Appender;
}

interface DueLane extends Queued<DueLane> {
  readonly lane: Lane;
}

export class Appender {
  /** Set while writes wait because appending fails again and again. */
  failure: string | undefined;
  readonly #partition: FollowedPartition;
  readonly #clock: Clock;
  readonly #options: AppenderOptions;
  readonly #laneOptions: LaneOptions;
  readonly #traffic: Traffic;
  readonly #sender: BatchSender;
  readonly #lanes = new SmallMap<string, Lane>();
  readonly #undecided = new Queue<DueLane>();
  readonly #decided = new DecidedLanes();
  readonly #work = new Later(this.#step.bind(this));
  #pipeline: Pipeline | undefined;
  /** Runs while the pipeline may have batches, to notice that they are never committed. */
  #watchdog: TimerHandle | undefined;
  /** Whether one batch is sent at a time. */
  #isSending = false;
  /** Set while a step decides writes. It goes on to append them, so they need no further step. */
  #isDeciding = false;
  #restarts = 0;
  #losses = 0;
  /** Whether the batch that the follower is reading has a write of this server. */
  #isOwnBatch = false;
  #lastRequest = { startMs: -Infinity, writers: new Set<Writer>() };

  constructor(partition: FollowedPartition, options: AppenderOptions) {
    const { client } = partition;
    this.#partition = partition;
    this.#clock = client.cluster.host.clock;
    this.#options = options;
    this.#traffic = options.rightOfWay.trafficOf(`${client.topic}-${client.partition}`);
    this.#sender = new BatchSender(partition);
    this.#laneOptions = {
      partition,
      rows: new RowQueues(({ lane }) => lane!.wake()),
      budget: new WorkBudget(this.#clock),
      onBudget: this.#work.request,
      onUndecided: (lane) => {
        this.#undecided.push({ lane, older: undefined, newer: undefined });
        if (!this.#isDeciding) this.#work.request();
      },
      onDecided: (lane) => {
        if (!this.#decided.has(lane)) this.#decided.push(lane);
        if (!this.#isDeciding) this.#work.request();
      },
      onEmpty: (lane) => {
        this.#lanes.delete(lane.name);
        this.#decided.remove(lane);
      },
    };
    client.handler.onProgress = () => {
      if (this.#decided.size > 0) this.#step();
    };
    partition.router.onApplied = this.#applied.bind(this);
    partition.onServersBatch = () => {
      if (!this.#isOwnBatch) options.rightOfWay.sawOther(this.#traffic);
      this.#isOwnBatch = false;
    };
  }

  submit(write: Write): void {
    const name = `${write.writer.key}|${write.room}`;
    let lane = this.#lanes.get(name);
    if (lane === undefined) this.#lanes.set(name, (lane = new Lane(name, this.#laneOptions)));
    lane.add(write);
  }

  close(): void {
    if (this.#watchdog !== undefined) this.#clock.clearTimeout(this.#watchdog);
    for (const lane of this.#lanes.values()) while (lane.last !== undefined) lane.end(lane.last);
  }

  /** Returns whether the record has ended a write of this server. */
  #applied(record: LogRecord): boolean {
    // Before the write itself ends, because that gives the next write of the row its turn.
    const deciding = this.#laneOptions.rows.isEmpty ? undefined : this.#holderOf(record);
    if (deciding !== undefined && isVoidedBy(deciding, record)) deciding.decideAgain();
    let isOwn = record.writer !== undefined && this.#landed(record, record.writer);
    const source = record.group?.source;
    if (source !== undefined) {
      const lane = this.#lanes.get(`${source.writer}|${record.room}`);
      isOwn = lane?.landed(source.sequence, record) ?? false;
      // Another bridge has brought some of these changes.
      if (!isOwn) lane?.decideAgain();
    }
    const { mark } = record;
    if (mark === 'deleted' || mark === 'closed' || mark === 'erased' || mark === 'purged')
      for (const lane of this.#lanes.values())
        if (lane.first!.room === record.room) lane.decideAgain();
    return (this.#isOwnBatch = isOwn);
  }

  /** The write that has the turn of the record's row or event. */
  #holderOf(record: LogRecord): Write | undefined {
    const { rows } = this.#laneOptions;
    const { room, mark, writer = '', sequence, proof } = record;
    if (this.#partition.hasRows)
      return mark === undefined ? rows.holder(room, record.key) : undefined;
    if (mark === undefined) return rows.holder(room, claimOfEvent({ writer, sequence }));
    const event = parseProof(proof ?? '') ?? changeIn(record);
    return event && !('author' in event) ? rows.holder(room, claimOfEvent(event)) : undefined;
  }

  #landed(record: LogRecord, writerKey: string): boolean {
    const lane = this.#lanes.get(`${writerKey}|${record.room}`);
    if (record.group?.hasMore && record.group.result === undefined) return lane !== undefined;
    if (lane?.landed(record.sequence, record)) return true;
    const writer = this.#options.writerOf(writerKey);
    if (writer !== undefined) {
      writer.mayBeRepeated = true;
      lane?.decideAgain();
    } else if (writerKey.startsWith(CALLER_WRITER)) lane?.decideAgain();
    return false;
  }

  #step(): void {
    const partition = this.#partition;
    try {
      this.#decideLanes();
      if (this.#isSending || partition.changes.isClosed || this.#fillPipeline()) return;
    } catch (error) {
      partition.doubt(error);
      if (this.#undecided.size > 0) this.#work.request();
    }
    this.#beginSending();
  }

  #decideLanes(): void {
    const { budget } = this.#laneOptions;
    this.#isDeciding = true;
    try {
      while (this.#undecided.size > 0 && !budget.isExhausted)
        this.#undecided.shift()!.lane.decideAll();
    } finally {
      this.#isDeciding = false;
    }
  }

  #beginSending(): void {
    const partition = this.#partition;
    if (this.#isSending) return;
    this.#isSending = true;
    this.#sendAll().catch((error: unknown) => {
      [this.#isSending, this.failure] = [false, undefined];
      if (partition.changes.isClosed) return;
      partition.doubt(error);
      this.#work.request();
    });
  }

  /** Returns true if the decided writes are in the pipeline, or follow when the leader has flushed. */
  #fillPipeline(isTurn = false): boolean {
    const partition = this.#partition;
    if (this.#decided.isEmpty()) return true;
    const port = partition.client.direct;
    if (port?.isFlushing) {
      this.#watchdog ??= this.#watch(partition.nextOffset);
      return true;
    }
    if (port === undefined || this.#restarts !== partition.restarts) return false;
    if (!partition.isCurrent || (!isTurn && this.#waitMs() > 0)) return false;
    if (this.#isDrained) this.#pipeline = new Pipeline(port, partition.nextSequence ?? 0);
    const pipeline = this.#pipeline!;
    if (pipeline.port !== port || !pipeline.mayGrow) return false;
    this.#watchdog ??= this.#watch(partition.nextOffset);
    const batch = this.#nextBatch(pipeline);
    if (batch === undefined) return true;
    if (!pipeline.append(batch)) return false;
    this.#losses = 0;
    this.#traffic.ownMs = this.#clock.monotonicMs();
    return true;
  }

  get #isDrained(): boolean {
    return this.#partition.nextOffset >= (this.#pipeline?.endOffset ?? -1);
  }

  #watch(readOffset: number): TimerHandle {
    return this.#clock.setTimeout(() => {
      this.#watchdog = undefined;
      if (this.#decided.isEmpty()) return;
      const { nextOffset } = this.#partition;
      if (nextOffset > readOffset) this.#watchdog = this.#watch(nextOffset);
      else this.#beginSending();
    }, READ_BACK_MS);
  }

  #nextBatch(pipeline?: Pipeline): Batch | undefined {
    const batch = this.#decided.nextBatch(
      this.#clock.wallTimeMs(),
      this.#partition.seals,
      this.#partition.client.handler.recordWeight ?? 1,
      pipeline,
    );
    if (batch !== undefined && this.#partition.hasRows)
      for (const write of batch.writes)
        assert(
          write.markedRefusal !== undefined ||
            !write.takesTurn ||
            this.#laneOptions.rows.holder(write.room, claimOf(write)) === write,
          'only one write of a row is on its way',
        );
    return batch;
  }

  #waitMs(): number {
    return this.#losses >= LOSSES_BEFORE_ASKING
      ? 0
      : this.#options.rightOfWay.waitMs(this.#traffic);
  }

  /** Runs until nothing is left, or the pipeline takes over. Rejects when the server closes. */
  async #sendAll(): Promise<void> {
    const partition = this.#partition;
    const { changes, client } = partition;
    for (let failures = 0; ;) {
      await this.#leavePipeline();
      const waitMs = this.#waitMs() || this.#gatherMs();
      if (waitMs > 0) await changes.pause(waitMs);
      if (!partition.isCurrent) await partition.whenCurrent();
      if (this.#restarts !== partition.restarts) {
        this.#restarts = partition.restarts;
        for (const lane of this.#lanes.values()) lane.decideAgain();
      }
      if (!client.direct?.isFlushing && this.#fillPipeline(true)) break;
      const batch = this.#nextBatch();
      if (batch === undefined) break;
      try {
        await this.#send(batch);
        failures = 0;
        this.failure = undefined;
      } catch (error) {
        if (isTooLarge(error)) {
          this.#tooLarge(batch, error.message);
          continue;
        }
        if (++failures >= FAILURES_BEFORE_NOTICE && !changes.isClosed) this.#notice(batch, error);
        await changes.pause(retryPauseMs(client.cluster.host.random, failures, RETRY_MS_MAX));
      }
    }
    [this.#isSending, this.failure] = [false, undefined];
  }

  /** To send its writes again would be safe, but in vain if they are still going to be committed. */
  async #leavePipeline(): Promise<void> {
    const pipeline = this.#pipeline;
    if (pipeline === undefined) return;
    const isOver = (): boolean => this.#isDrained || !pipeline.port.isOpen;
    await this.#partition.changes.until(isOver, READ_BACK_MS);
    this.#pipeline = undefined;
  }

  /**
   * A batch costs two requests, which is several times as much as a write. So under load the writes of a few
   * milliseconds go together. The first write after a quiet time does not wait. Nor does a writer of the last batch,
   * because it may send one write after the other.
   */
  #gatherMs(): number {
    const sinceMs = this.#clock.monotonicMs() - this.#lastRequest.startMs;
    if (sinceMs >= REQUEST_INTERVAL_MS || this.#partition.client.direct !== undefined) return 0;
    const { writers } = this.#lastRequest;
    const mustWait = !this.#decided.isEmpty() && !this.#decided.hasWriteOf(writers);
    return mustWait ? REQUEST_INTERVAL_MS - sinceMs : 0;
  }

  async #send(batch: Batch): Promise<void> {
    const { rightOfWay } = this.#options;
    const startMs = this.#clock.monotonicMs();
    this.#lastRequest = {
      startMs,
      writers: new Set(batch.writes.map(({ writer }) => writer)),
    };
    if (!(await this.#sender.send(batch))) return;
    const tookMs = this.#clock.monotonicMs() - startMs;
    const first = batch.writes[0]!;
    this.#losses = first.lane!.first === first ? this.#losses + 1 : 0;
    if (this.#losses === 0) rightOfWay.sawOwn(this.#traffic, tookMs);
    else if (this.#losses >= LOSSES_BEFORE_ASKING) rightOfWay.askFor(this.#traffic, tookMs);
  }

  #notice({ writes }: Batch, error: unknown): void {
    const { topic, partition } = this.#partition.client;
    this.failure = messageOf(error);
    this.#options.warnings.warn('writes to rooms wait for the cluster', {
      topic,
      partition,
      error,
    });
    for (const write of writes) write.onDelay?.('ClusterUnavailable', error);
  }

  #tooLarge({ writes }: Batch, reason: string): void {
    const first = writes[0]!;
    if (writes.length === 1) first.lane!.end(first, { errorName: 'RecordTooLarge', reason });
    else this.#decided.batchBytesMax /= 2;
  }
}

/** For a write that has the turn of the record's row or event. */
function isVoidedBy(write: Write, record: LogRecord): boolean {
  const isItself = write.writer.key === record.writer && write.sequence === record.sequence;
  if (isItself || !(write.needsPrevious || write.claim)) return false;
  return write.dependsOn?.(record.key!, record) ?? true;
}
