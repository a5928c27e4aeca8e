/**
 * Delivers the records of one partition to the members of one share group. This class runs on the partition's leader,
 * and tracks the delivery state of the records. When a member acknowledges records, it gets a response only after the
 * share coordinator has stored their new state. A new leader loads the stored state, so it does not redeliver
 * acknowledged or archived records.
 */
import type { Clock } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import { acknowledge, refusalOf, type AcknowledgementBatch } from './acknowledge.ts';
import { acquire, type AcquireRequest, type Acquisition, type LogRead } from './acquire.ts';
import { Archiver, type DeadLetters } from './archiver.ts';
import { Deliveries } from './deliveries.ts';
import type { GivenUp } from './given-up.ts';
import { Locks, type Lock } from './locks.ts';
import { errorForMembers, isFencing } from './persister-errors.ts';
import type { SharePartitionKey, SharePersister } from './persister.ts';
import { STORED } from './record-range.ts';
import type { SharePartitionActor, SharePartitionActors } from './share-partition-actors.ts';
import type { SharePartitionPhase } from './share-partition.machine.ts';
import { StateWriter } from './state-writer.ts';
import { restore, type StoredChange } from './stored-state.ts';

/** The settings of a group for its deliveries. */
export interface DeliverySettings {
  /** share.record.lock.duration.ms */
  readonly lockDurationMs: number;
  /** share.delivery.count.limit */
  readonly deliveriesMax: number;
  /** share.partition.max.record.locks */
  readonly undecidedMax: number;
  /** share.renew.acknowledge.enable */
  readonly isRenewEnabled: boolean;
}

export interface SharePartitionOptions {
  readonly key: SharePartitionKey;
  readonly leaderEpoch: number;
  readonly clock: Clock;
  readonly persister: SharePersister;
  readonly deadLetters: DeadLetters;
  readonly actors: SharePartitionActors;
  /** Read again for each use, so they may change at any time. */
  readonly settings: () => DeliverySettings;
  readonly log: () => { readonly logStartOffset: number; readonly logEndOffset: number };
  /** Where a group begins that has not read the partition yet. */
  readonly initialOffset: () => Promise<number>;
  /** Members may find records now that they did not find before, or the share partition has ended. */
  readonly onChanged: () => void;
}

export type Progress = Pick<Deliveries, 'startOffset' | 'nextOffset' | 'unfinished' | 'rangeCount'>;

/** What exists only while the share partition is active. */
interface ActiveState {
  /** Which records the members hold, and which records are finished. */
  readonly deliveries: Deliveries;
  readonly locks: Locks;
  readonly writer: StateWriter;
  readonly archiver: Archiver;
}

const NOTHING: Acquisition = { records: [], count: 0, isComplete: true };
const PHASES: readonly SharePartitionPhase[] = ['active', 'loading', 'fenced', 'failed'];

export class SharePartition {
  readonly key: SharePartitionKey;
  readonly leaderEpoch: number;
  readonly actor: SharePartitionActor;
  readonly #options: SharePartitionOptions;
  #active: ActiveState | undefined;

  constructor(options: SharePartitionOptions) {
    this.key = options.key;
    this.leaderEpoch = options.leaderEpoch;
    this.#options = options;
    this.actor = options.actors.create({
      loadState: () => void this.#load(),
      dropDeliveries: (errorCode) => this.#drop(errorCode),
    });
    this.actor.start();
  }

  get phase(): SharePartitionPhase {
    const snapshot = this.actor.getSnapshot();
    return PHASES.find((it) => snapshot.hasTag(it))!;
  }

  /** Why the share partition has ended. NONE while it is loading or active. */
  get errorCode(): ErrorCode {
    return this.actor.getSnapshot().context.errorCode ?? ErrorCode.NONE;
  }

  /** Nobody has records, and all changes are stored. */
  get isIdle(): boolean {
    if (this.#active === undefined) return this.phase !== 'loading';
    const { locks, writer } = this.#active;
    return locks.memberCount === 0 && writer.isIdle;
  }

  /**
   * Undefined unless records that were given up still have to be written to the dead-letter topic, or changes have to
   * be stored. `failures` is how many attempts to write the dead letters have failed in a row.
   */
  get unsettled(): { readonly failures: number } | undefined {
    if (this.#active === undefined) return undefined;
    const { deliveries, writer, archiver } = this.#active;
    const isStoring = !writer.isIdle && !writer.isFailing;
    return isStoring || deliveries.archivingAt(0) !== undefined ? archiver : undefined;
  }

  /** The progress of the group. Undefined unless the share partition is active. */
  get progress(): Progress | undefined {
    if (this.#active === undefined) return undefined;
    const { startOffset, nextOffset, unfinished, rangeCount } = this.#active.deliveries;
    return { startOffset, nextOffset, unfinished, rangeCount };
  }

  /**
   * The offset of the first record that a member can get. Undefined if members must finish others first, or if the
   * share partition is not active.
   */
  get fetchOffset(): number | undefined {
    if (this.#active === undefined) return undefined;
    const { deliveries } = this.#active;
    const available = deliveries.availableAt(deliveries.startOffset);
    if (available !== undefined) return available.first;
    return deliveries.undecided < this.#options.settings().undecidedMax
      ? deliveries.nextOffset
      : undefined;
  }

  /**
   * Locks records for a member, before they are sent. `read` begins at `fetchOffset`, as it was before the log was
   * read.
   */
  acquire(request: AcquireRequest, read: LogRead): Acquisition {
    if (this.#active === undefined) return NOTHING;
    const { deliveries, locks, writer } = this.#active;
    const settings = this.#options.settings();
    const createLock = (first: number): Lock =>
      locks.create(request.memberId, first, settings.lockDurationMs);
    const { startOffset } = deliveries;
    const acquisition = acquire(deliveries, createLock, settings, request, read);
    // Only offsets without a record were passed. If retention deletes them, they must not look like lost records.
    if (acquisition.count === 0 && deliveries.startOffset > startOffset) {
      writer.changed(startOffset, deliveries.startOffset - 1);
      writer.storeLater();
    }
    return acquisition;
  }

  /** Resolves when the outcome is stored. Either all acknowledgements apply or none. */
  acknowledge(
    memberId: string,
    batches: readonly AcknowledgementBatch[],
  ): Promise<ErrorCode> | ErrorCode {
    if (this.#active === undefined) {
      const { errorCode } = this;
      return errorCode === ErrorCode.NONE ? ErrorCode.INVALID_RECORD_STATE : errorCode;
    }
    const { deliveries, locks, writer, archiver } = this.#active;
    const { isRenewEnabled, deliveriesMax, lockDurationMs } = this.#options.settings();
    const refusal = refusalOf(deliveries, memberId, batches, isRenewEnabled);
    if (refusal !== ErrorCode.NONE) return refusal;
    acknowledge(deliveries, batches, {
      deliveriesMax,
      write: writer.nextWrite,
      createLock: (first) => locks.create(memberId, first, lockDurationMs),
      changed: writer.changed,
    });
    const stored = writer.store();
    archiver.proceed();
    // Released records may be delivered again at once.
    if (deliveries.availableAt(0) !== undefined) this.#options.onChanged();
    return stored.then(errorForMembers);
  }

  /** The member has left or its connection has ended: others get its records. Resolves when this is stored. */
  release(memberId: string): Promise<ErrorCode> {
    if (this.#active === undefined) return Promise.resolve(ErrorCode.NONE);
    const { locks, writer } = this.#active;
    this.#free(locks.endAllOf(memberId));
    return writer.store().then(errorForMembers);
  }

  /** The log does not have records below this offset any more. */
  logStartMoved(logStartOffset: number): void {
    if (this.#active === undefined) return;
    const { deliveries, writer, archiver } = this.#active;
    deliveries.giveUpBelow(logStartOffset, writer.nextWrite, writer.changed);
    writer.storeLater();
    archiver.proceed();
  }

  /** Ends the share partition. Members get this error. */
  fence(errorCode: ErrorCode): void {
    if (this.errorCode !== ErrorCode.NONE) return;
    this.actor.send({ type: 'partition.fenced', errorCode });
    this.#options.onChanged();
  }

  async #load(): Promise<void> {
    const { key, leaderEpoch, persister, initialOffset, log, settings } = this.#options;
    try {
      const { errorCode, state } = await persister.read(key, leaderEpoch);
      if (state === undefined) {
        this.#loaded(errorCode);
        return;
      }
      const isNew = state.startOffset < 0;
      const startOffset = isNew ? await initialOffset() : state.startOffset;
      const { logStartOffset, logEndOffset } = log();
      const write = (change: StoredChange): Promise<ErrorCode> =>
        persister.write(key, { stateEpoch: state.stateEpoch, leaderEpoch, ...change });
      // A later leader must begin at the same offset. With "latest" it would find another one.
      const stored = isNew
        ? await write({ startOffset, deliveryCompleteCount: 0, batches: [] })
        : ErrorCode.NONE;
      if (stored === ErrorCode.NONE && this.phase === 'loading') {
        const active = this.#activate(
          Math.min(startOffset, logEndOffset),
          state.givenUp ?? [],
          write,
        );
        restore(active.deliveries, state.batches, logEndOffset, settings().deliveriesMax);
        this.#active = active;
        this.logStartMoved(logStartOffset);
      }
      this.#loaded(stored);
    } catch {
      this.#loaded(ErrorCode.UNKNOWN_SERVER_ERROR);
    }
  }

  #loaded(errorCode: ErrorCode): void {
    // The share partition may have ended meanwhile.
    if (this.phase !== 'loading') return;
    this.actor.send(
      errorCode === ErrorCode.NONE
        ? { type: 'state.loaded' }
        : { type: 'state.unreadable', errorCode: errorForMembers(errorCode) },
    );
    this.#options.onChanged();
  }

  #activate(
    startOffset: number,
    givenUp: GivenUp,
    write: (change: StoredChange) => Promise<ErrorCode>,
  ): ActiveState {
    const { clock, settings, deadLetters, onChanged } = this.#options;
    const locks = new Locks(clock, (expired) => {
      this.#free(expired);
      this.#active?.writer.storeLater();
    });
    const deliveries = new Deliveries(startOffset, locks, () => deadLetters.isSet());
    const writer = new StateWriter({
      deliveries,
      clock,
      write,
      givenUp,
      deliveriesMax: () => settings().deliveriesMax,
      onWritten: (errorCode) => {
        this.#active?.archiver.proceed();
        if (isFencing(errorCode)) this.fence(errorForMembers(errorCode));
        else onChanged();
      },
    });
    const archiver = new Archiver({ deliveries, writer, deadLetters, clock, onChanged });
    return { deliveries, locks, writer, archiver };
  }

  /** The records of these locks may be delivered again, except those whose final state is being stored. */
  #free(ended: readonly Lock[]): void {
    if (this.#active === undefined || ended.length === 0) return;
    const { deliveries, writer, archiver } = this.#active;
    const { deliveriesMax } = this.#options.settings();
    for (const lock of ended) {
      for (
        let range = deliveries.at(lock.first);
        range !== undefined && range.first <= lock.last;
      ) {
        const { first, last } = range;
        if (range.lock === lock && range.write === STORED) {
          deliveries.lose(range, deliveriesMax, writer.nextWrite);
          writer.changed(first, last);
        }
        range = deliveries.at(last + 1);
      }
    }
    archiver.proceed();
    this.#options.onChanged();
  }

  #drop(errorCode: ErrorCode): void {
    if (this.#active === undefined) return;
    const { locks, writer, archiver } = this.#active;
    this.#active = undefined;
    archiver.close();
    locks.close();
    writer.close(errorCode);
  }
}
