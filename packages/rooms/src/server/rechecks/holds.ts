/**
 * Keeps read rules from being asked while a bridge writes changes that they may read.
 *
 * One transaction can remove a member and write what that member must not get. The two reach different partitions in any
 * order, so a rule that is asked in between would still grant the right. A *hold* names the users and rooms whose read rules
 * wait, and a page gets nothing of a room while its rule is being asked.
 *
 * A database can also have holds that last until some topics are reconciled, which may take several bridges. If nobody has said
 * that rules read such a topic, its hold is *for readers*: it counts only on the servers through which the app's code has read it.
 * Whoever is in a hold waits for all its topics. So only the causes that select everybody share one, and any other has one for each topic.
 *
 * Running servers learn of a hold from the control topic. It is also a row of the state topic, for those that start meanwhile.
 */
import { ClientClosed, OutcomeUnknown } from '@odradek/client';
import type { Clock, TimerHandle } from '@odradek/ports';
import { utf8Decode } from '@odradek/protocol/core';
import type { ControlChannel } from '../log/control-channel.ts';
import type { RoomLogs } from '../log/room-logs.ts';
import { readRows } from '../log/room-rows.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import { Changes } from '../waiting.ts';
import type { RecheckOptions } from './api.ts';
import { lastRestoreOf } from './restored-sources.ts';

/** A room of the state topic that no page can name. Its rows are the holds, by source. */
const ROOM = '\u0000holds';
/** A hold is *silent* if no bridge has renewed it for this long. */
const HOLD_SILENCE_MS_MAX = 60_000;
const RENEWAL_MS = 15_000;
const ANNOUNCEMENT_MS_MAX = 60_000;
/** A hold for a reconciliation has this behind the name of its source. Its row outlives it, so that its positions keep increasing. */
const OF_RECONCILIATION = '/reconciliation';
/** If such a hold gets more, it selects everybody. */
const SELECTIONS_MAX = 1000;

const DROPPED_BRIDGE =
  'If the app has no bridge any more, they go on when the servers have run for about six minutes';

/** What a hold for a reconciliation waits for. */
export interface AwaitedTopics {
  readonly topics: readonly string[];
  /** Such a hold has a single topic, unless it is local. */
  readonly isForReaders?: boolean | undefined;
  /** Such a hold has a single topic too, and counts on all servers. */
  readonly cause?: 'recheck' | 'parents' | undefined;
}

export interface ReconciliationHold extends AwaitedTopics {
  readonly position: number;
}

/** A source has one at a time. A later one includes the selections of an earlier one that has not ended. */
export interface Hold extends Partial<AwaitedTopics> {
  /** The id of its database, which a slash and the kind of the hold may follow. */
  readonly source: string;
  /** That of its last recheck in the database. In a hold for a reconciliation it only orders the changes of the hold. */
  readonly position: number;
  readonly selections: readonly RecheckOptions[];
}

/** Without selections, it ends the source's hold up to this position. */
type Notice = Omit<Hold, 'selections'> & Partial<Hold>;

interface OpenHold extends Hold {
  silence: TimerHandle;
  isSilent: boolean;
}

export interface HoldsParts {
  readonly clock: Clock;
  readonly warnings: RareWarnings;
  readonly logs: () => RoomLogs;
  /** Those of the app. */
  readonly topics: readonly string[];
  /** Undefined for the only server of an app. */
  readonly channel: ControlChannel | undefined;
  readonly recheck: (selection: RecheckOptions) => void;
  /** Whether a server of the log has had a bridge for this source lately. */
  readonly isFollowed: (source: string) => boolean;
}

const selects = ({ user, room }: RecheckOptions, userId: string, name: string): boolean =>
  (user ?? userId) === userId && (room ?? name) === name;

const positionIn = (stored: string): number => (JSON.parse(stored) as Hold).position;

const databaseOf = (source: string): string => source.split('/')[0]!;

function sourceFor(database: string, { topics, isForReaders, cause }: AwaitedTopics): string {
  if (cause !== undefined) return `${database}/${topics[0]}/${cause}${OF_RECONCILIATION}`;
  return `${database}${isForReaders ? `/${topics[0]}` : ''}${OF_RECONCILIATION}`;
}

const isOfOneTopic = (source: string): boolean => source.split('/').length > 2;

function withoutRepetitions(selections: readonly RecheckOptions[]): RecheckOptions[] {
  const distinct = new Map(selections.map((it) => [JSON.stringify([it.user, it.room]), it]));
  const hasEverybody = selections.some((it) => it.user === undefined && it.room === undefined);
  return hasEverybody || distinct.size > SELECTIONS_MAX ? [{}] : [...distinct.values()];
}

export class Holds {
  readonly #parts: HoldsParts;
  readonly #changes: Changes;
  /** By source. */
  readonly #holds = new Map<string, OpenHold>();
  /** The last notice of each source that has not been sent. */
  readonly #unsent = new Map<string, Notice>();
  /** Set if the cluster has refused a message with `hasMoreHolds`. */
  #hasMoreUnsent = false;
  /** These select everybody, and no other server knows of them. */
  readonly #local = new Set<Partial<AwaitedTopics>>();
  /** The topics that the app's code has read through this server. Nothing tells for certain whether that was for a rule. */
  readonly #read = new Set<string>();
  /** Resolves when the last `reopen` has ended. */
  #reopened: Promise<void> | undefined;

  /** It has to join the channel before the rechecks do, so that a hold is in force when the recheck beside it arrives. */
  constructor(parts: HoldsParts) {
    this.#parts = parts;
    this.#changes = new Changes(parts.clock);
    parts.channel?.add<{ holds?: readonly Notice[]; hasMoreHolds?: boolean }>({
      collect: (charactersMax) => {
        const holds = [...this.#unsent.values()];
        const hadMore = this.#hasMoreUnsent;
        if (holds.length === 0 && !hadMore) return {};
        this.#unsent.clear();
        this.#hasMoreUnsent = false;
        if (!hadMore && JSON.stringify(holds).length <= charactersMax) return { holds };
        // There can be several holds for each topic, so the receivers get these from the state topic.
        const named = holds.filter(({ source }) => !isOfOneTopic(source));
        return {
          holds: named.map((it) => (it.selections ? { ...it, selections: [{}] } : it)),
          hasMoreHolds: hadMore || named.length < holds.length,
        };
      },
      takeBack: ({ holds = [], hasMoreHolds = false }) => {
        this.#hasMoreUnsent ||= hasMoreHolds;
        for (const it of holds) if (!this.#unsent.has(it.source)) this.#unsent.set(it.source, it);
      },
      receive: ({ holds = [], hasMoreHolds }) => {
        for (const it of holds) this.#receive(it);
        if (hasMoreHolds) this.reopen();
      },
      // Nobody renews a hold for a reconciliation.
      onGap: () => void this.open().catch((error: unknown) => this.#warnOfUnread(error)),
    });
  }

  /** Takes up the holds that have begun before this server read the control topic, and begins those that a restore needs. */
  async open(): Promise<void> {
    const { logs, topics, warnings, isFollowed } = this.#parts;
    const { partition } = logs().state;
    const { restoredMs, databases } = await lastRestoreOf(logs(), isFollowed, warnings);
    for (const database of databases) {
      const hold = await this.#extend(database, { topics }, [{}], restoredMs);
      if (hold === undefined) continue;
      this.#send(hold);
      warnings.warn(
        `the log was restored, so pages wait until a bridge has compared it with its database. ${DROPPED_BRIDGE}`,
        { source: database },
      );
    }
    for (const { value } of await partition.whenSynced(() => readRows(partition, ROOM)))
      this.#receive(JSON.parse(utf8Decode(value!)) as Notice);
  }

  /** As `open`, for a running server. It asks no read rule meanwhile. */
  reopen(): void {
    const end = this.locally({});
    this.#reopened = this.open()
      .catch((error: unknown) => this.#warnOfUnread(error))
      .then(() => end());
  }

  #warnOfUnread(error: unknown): void {
    if (!(error instanceof ClientClosed))
      this.#parts.warnings.warn('the holds of bridges cannot be read', { error });
  }

  close(): void {
    this.#changes.close();
    for (const { silence } of this.#holds.values()) this.#parts.clock.clearTimeout(silence);
  }

  covers(userId: string, room: string): boolean {
    if (!this.exist) return false;
    return (
      [...this.#local].some((hold) => this.#counts(hold)) ||
      [...this.#holds.values()].some(
        (hold) => this.#counts(hold) && hold.selections.some((it) => selects(it, userId, room)),
      )
    );
  }

  get exist(): boolean {
    return this.#holds.size > 0 || this.#local.size > 0;
  }

  get readCount(): number {
    return this.#read.size;
  }

  /** To be called before the app's code reads a topic. */
  noteRead(topic: string): void {
    this.#read.add(topic);
  }

  #counts({ topics = [], isForReaders }: Partial<AwaitedTopics>): boolean {
    return !isForReaders || topics.some((it) => this.#read.has(it));
  }

  /** As `BridgePort.holdLocally`. */
  locally(awaited: Partial<AwaitedTopics>): (afterMs?: number) => void {
    const hold = { ...awaited };
    this.#local.add(hold);
    const end = (): void => {
      if (this.#local.delete(hold)) this.#changes.notify();
    };
    // The pause rejects only when the server closes.
    return (afterMs) => (afterMs ? void this.#changes.pause(afterMs).then(end, () => {}) : end());
  }

  whenFree(userId: string, room: string, timeoutMs: number): Promise<boolean> {
    return this.#changes.until(() => !this.covers(userId, room), timeoutMs);
  }

  /** As `SourceLog.whileHolding`. */
  async during(hold: Hold, work: () => Promise<void>): Promise<void> {
    const { source, selections } = hold;
    if (selections.length > 0) await this.#whileRenewing(hold, work);
    else {
      await work();
      if (!this.#holds.has(source)) return;
    }
    await this.#end(hold);
  }

  /** As `SourceLog.endSilentHold`. */
  async endSilent(source: string): Promise<void> {
    const hold = this.#holds.get(source);
    if (hold?.isSilent) await this.#end(hold);
  }

  /** As `SourceLog.holdUntilReconciled`. */
  async untilReconciled(
    database: string,
    awaited: AwaitedTopics,
    selections: readonly RecheckOptions[],
  ): Promise<void> {
    const { channel } = this.#parts;
    this.#send((await this.#extend(database, awaited, selections))!);
    if (channel === undefined) return;
    const number = channel.send();
    const isReadBack = (): boolean => channel.confirmed.number >= number;
    if (!(await channel.changes.until(isReadBack, ANNOUNCEMENT_MS_MAX)))
      throw new OutcomeUnknown('the cluster cannot be reached: the hold begins when it is back');
    // The notice may not have fitted into the message.
    await this.#reopened;
  }

  /**
   * Resolves with the hold that it has stored. With `causeMs`, it stores none if such a hold has begun since that time, which
   * makes a restore hold pages only once.
   */
  async #extend(
    database: string,
    awaited: AwaitedTopics,
    selections: readonly RecheckOptions[],
    causeMs?: number,
  ): Promise<Hold | undefined> {
    const { clock, logs } = this.#parts;
    const { topics, isForReaders, cause } = awaited;
    const source = sourceFor(database, awaited);
    let hold: Hold | undefined;
    await logs().changeState(ROOM, source, (text) => {
      const stored = JSON.parse(text ?? '{}') as Partial<Hold>;
      const last = stored.position ?? 0;
      hold = undefined;
      if (causeMs !== undefined && last >= causeMs) return undefined;
      // A restore of the log can take the row back, while a running server remembers a later one.
      const position = Math.max(last + 1, Math.floor(clock.wallTimeMs()), causeMs ?? 0);
      hold = {
        source,
        position,
        selections: withoutRepetitions([...(stored.selections ?? []), ...selections]),
        topics: [...new Set([...(stored.topics ?? []), ...topics])],
        ...(isForReaders && { isForReaders }),
        ...(cause && { cause }),
      };
      return JSON.stringify(hold);
    });
    return hold;
  }

  /** As `SourceLog.reconciliationHolds`. */
  ofReconciliations(database: string): ReconciliationHold[] {
    return [...this.#holds.values()].flatMap(({ source, position, topics, isForReaders, cause }) =>
      topics && databaseOf(source) === database ? { position, topics, isForReaders, cause } : [],
    );
  }

  /** As `SourceLog.endReconciliationHold`. */
  endReconciliation(database: string, hold: ReconciliationHold): Promise<void> {
    return this.#end({ source: sourceFor(database, hold), position: hold.position });
  }

  async #whileRenewing(hold: Hold, work: () => Promise<void>): Promise<void> {
    const { source, position } = hold;
    const { clock, logs } = this.#parts;
    await logs().changeState(ROOM, source, (stored) =>
      stored !== undefined && positionIn(stored) > position ? undefined : JSON.stringify(hold),
    );
    let renewal: TimerHandle | undefined;
    const renew = (): void => {
      if (this.#changes.isClosed) return;
      this.#send(hold);
      renewal = clock.setTimeout(renew, RENEWAL_MS);
    };
    try {
      renew();
      await work();
    } finally {
      if (renewal !== undefined) clock.clearTimeout(renewal);
    }
  }

  #send(notice: Notice): void {
    const { channel } = this.#parts;
    if (channel === undefined) return this.#receive(notice);
    if ((this.#unsent.get(notice.source)?.position ?? -1) > notice.position) return;
    this.#unsent.set(notice.source, notice);
    channel.send();
  }

  #receive({ source, position, selections, topics, isForReaders, cause }: Notice): void {
    const { clock, recheck } = this.#parts;
    const earlier = this.#holds.get(source);
    if (this.#changes.isClosed || (earlier !== undefined && earlier.position > position)) return;
    if (earlier !== undefined) clock.clearTimeout(earlier.silence);
    if (selections === undefined) this.#holds.delete(source);
    else {
      const silence = clock.setTimeout(() => void this.#onSilence(source), HOLD_SILENCE_MS_MAX);
      const hold = { source, position, selections, topics, isForReaders, cause };
      this.#holds.set(source, { ...hold, silence, isSilent: false });
      if (earlier?.position === position) return;
    }
    // `authenticate` is not held, so its answers of the meantime must not count. A hold that only grows still has them all.
    if (topics === undefined && earlier !== undefined && this.#counts(earlier))
      for (const selection of earlier.selections) recheck(selection);
    this.#changes.notify();
  }

  /** The rooms may have a secret without the removal of its reader, so only a bridge or the end of all bridges ends the hold. */
  async #onSilence(source: string): Promise<void> {
    const { clock, logs, warnings, isFollowed } = this.#parts;
    const hold = this.#holds.get(source)!;
    hold.isSilent = true;
    hold.silence = clock.setTimeout(() => void this.#onSilence(source), HOLD_SILENCE_MS_MAX);
    try {
      if (!isFollowed(databaseOf(source))) return await this.#end(hold);
      // This server may have missed the notice of its end.
      const { partition } = logs().state;
      const row = await partition.whenSynced(() => partition.row(ROOM, source));
      if (
        row === undefined ||
        (JSON.parse(utf8Decode(row.value!)) as Notice).selections === undefined
      )
        return this.#receive({ source, position: hold.position });
      if (hold.topics === undefined)
        warnings.warn('a bridge has stopped within a recheck: the selected pages wait for one', {
          source,
        });
      else if (this.#counts(hold) && hold.selections.length > 0)
        warnings.warn(
          `pages wait until a bridge has reconciled topics that rules may read, or that have the parents of \`childOf\`: see \`bridge.status()\`, and leave a topic that no rule reads out of \`rulesRead\`. ${DROPPED_BRIDGE}`,
          { source, topics: hold.topics.join() },
        );
    } catch (error) {
      if (!(error instanceof ClientClosed))
        warnings.warn('the selected pages of a recheck still wait for a bridge', { source, error });
    }
  }

  async #end({ source, position }: Notice): Promise<void> {
    await this.#removeRow({ source, position });
    this.#send({ source, position });
  }

  #removeRow({ source, position }: Notice): Promise<void> {
    const rest = source.endsWith(OF_RECONCILIATION) ? JSON.stringify({ source, position }) : null;
    return this.#parts
      .logs()
      .changeState(ROOM, source, (stored) =>
        stored !== undefined && positionIn(stored) <= position ? rest : undefined,
      );
  }
}
