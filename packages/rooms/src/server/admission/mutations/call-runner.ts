/** Decides about one call of a mutation, for a page or for the app's server code. Its lane may ask several times. */
import { SchemaMismatch } from '@odradek/client';
import type { HeaderInput } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/utf8';
import type { User } from '../../../app/rules.ts';
import { isEventTable, tableOfRecord, topicOrTable } from '../../../app/tables.ts';
import type { FoundReference } from '../../../files/find-references.ts';
import { keyInTable, splitName, storedKeyOf } from '../../../queries/tables.ts';
import { PROOF_HEADER, RESTORED_HEADER } from '../../../records/keys.ts';
import type { Mutation, OutsideFunction } from '../../../mutations/api.ts';
import { argumentsOf, type Call } from '../../../mutations/call.ts';
import { failureOf, guardedRun, runDraft, type DraftRefused } from '../../../mutations/draft.ts';
import type { GuardedOutsideCall, ReuseCheck } from '../../../mutations/outside-call.ts';
import { CallFailures, isOutage } from '../../failure-policy.ts';
import { LinkWarnings } from '../../link-warnings.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import { KEYS_PER_ROW } from '../../log/index-cursor.ts';
import { logIdOf } from '../../log/log-id.ts';
import { textHeader } from '../../log/log-record.ts';
import type { Services } from '../../services.ts';
import { refusalOf } from '../decode.ts';
import type { Allowance } from '../../users/allowance.ts';
import { Late } from '../../waiting.ts';
import { recordsOfGroup, type GroupMember } from '../../log/writes/record-group.ts';
import {
  RuleFailed,
  type Outcome,
  type Prepared,
  type Refused,
  type Write,
} from '../../log/writes/write.ts';
import { KEYS_UNPROVEN, MAYBE_RENAMED, proofOfKeys, provenKeys } from '../event-key-proofs.ts';
import { eventKeysOf, type EventKeyStarts } from '../event-keys.ts';
import { authorizeFiles, type FileCaller } from '../files/authorize-files.ts';
import { referencesOfArguments, referencesOfRows } from '../files/files-of-call.ts';
import type { FileGrowth } from '../metering.ts';
import { HAS_ORPHANS, wouldAdoptAny } from '../orphans.ts';
import { orphanCheckOf } from '../outside-orphans.ts';
import { reuseCheckOf, type CallArrival } from '../outside-reuses.ts';
import {
  TOLD_KEYS_MAX,
  danglingAmong,
  eventKeysIn,
  waitForEvents,
  whyEventsGone,
  withPresentKeys,
  type Naming,
  type RenamedCall,
} from '../renamed-events.ts';
import { RepeatedEvents } from '../repeated-events.ts';
import { isAfterRestore, mayPredateAttachment } from '../restore-signs.ts';
import { MAY_NOT_WRITE, refused, type SentWrite } from '../validate-form.ts';
import { ReadRows } from './read-rows.ts';
import { storedResult } from './result.ts';
import { rowsOfLostCall } from '../lost-writes.ts';
import { whyUndone, type Arrival } from './undone-calls.ts';
import { validateRows, type ChangedRow } from './validate-rows.ts';

const UNREADABLE: Refused = { errorName: 'SchemaMismatch', reason: 'the arguments cannot be read' };

/** Takes the place of a proof in the record of a call, so that a page which has missed the answer is told again. */
export const PUBLISHED_LOST = 'published-lost';

const QUOTING_ROWS = ['SchemaMismatch', 'InvalidRecord', 'RecordTooLarge'];

export interface Calling extends Pick<Write, 'writer' | 'sequence' | 'room' | 'author'> {
  readonly user: User;
  /** Set if a page calls. */
  readonly allowance?: Allowance;
  /** Set if a restored cluster has lost the call. */
  readonly acceptedMs?: number | undefined;
  /** Set if its page may have sent it before. */
  readonly isRepeated?: boolean | undefined;
  /** Of a lost call that had appended events: a result of `proofOfKeys`. */
  readonly keysProof?: string | undefined;
  /** Refuses a call in a database, unless an earlier attempt has committed. */
  readonly forbidden?: Refused | undefined;
  /** Set if a page calls. */
  readonly write?: SentWrite;
  /** Set if a page calls. */
  readonly sender?: CallArrival;
  /** Whether the write has its outcome, or is cancelled. */
  hasEnded(): boolean;
  /** May refuse the changes. */
  admit?(
    rows: readonly ChangedRow[],
    result: string | undefined,
    read: ReadRows,
    files: FileGrowth | undefined,
  ): Promise<Refused | undefined> | undefined;
  /** May refuse the files in the arguments of a call that runs in a database. */
  admitFiles?(files: FileGrowth): Promise<Refused | undefined>;
}

export type CallVerdict = Prepared | Outcome;

export class CallRunner {
  readonly mutation: Mutation;
  readonly scope: 'room' | 'outside';
  /** Of the latest run. */
  read: ReadRows | undefined;
  readonly #services: Services;
  readonly #partition: FollowedPartition;
  readonly #call: Call;
  readonly #arrival: Arrival;
  /** Whether the latest run has made the key of an event. */
  #hasAppended = false;
  #failures: CallFailures | undefined;
  #givenUpFor: Error | undefined;
  #reuses: ReuseCheck | undefined;
  /** It outlasts a run, because it counts the failures of the rule `attach`. */
  #fileCaller: FileCaller | undefined;

  constructor(services: Services, partition: FollowedPartition, mutation: Mutation, call: Call) {
    this.mutation = mutation;
    this.scope = mutation.runOutside ? 'outside' : 'room';
    this.#services = services;
    this.#partition = partition;
    this.#call = call;
    this.#arrival = { atMs: services.clock.wallTimeMs(), proofCount: partition.proofCount };
  }

  /** Whether a change of this row voids the latest run. Another server's event does, because its key may be later. */
  dependsOn(key: string, change?: Parameters<ReadRows['includes']>[1]): boolean {
    const table =
      this.#hasAppended && tableOfRecord(this.#services.app, this.mutation.topic.name, key);
    return (table && isEventTable(table)) || (this.read?.includes(key, change) ?? false);
  }

  /** Rejects if the call has to wait. */
  decide(calling: Calling): Promise<CallVerdict> {
    return this.scope === 'room' ? this.#decideHere(calling) : this.#decideOutside(calling);
  }

  async #decideHere(calling: Calling): Promise<CallVerdict> {
    const { app, clock, warnings } = this.#services;
    const { mutation } = this;
    const { room, user, author, acceptedMs } = calling;
    const links = new LinkWarnings(warnings, this.#partition, room);
    const read = (this.read = new ReadRows(app, this.#partition, room, links));
    const params = app.rulesOf(room)?.params ?? {};
    this.#hasAppended = false;
    const prover = { services: this.#services, writer: calling.writer };
    const name = { topic: mutation.topic.name, room, sequence: calling.sequence };
    const starts: EventKeyStarts | undefined =
      calling.keysProof === undefined ? new Map() : provenKeys(prover, name, calling.keysProof);
    if (starts === undefined) return KEYS_UNPROVEN;
    let eventKeys: ReturnType<typeof eventKeysOf> | undefined;
    const repeatedEvents: string[] = [];
    const storeErrors: unknown[] = [];
    const eventKeyOf = (number: number, table: string): string => {
      this.#hasAppended = true;
      eventKeys ??= eventKeysOf(this.#partition, room, calling, starts);
      try {
        const [, tableName] = splitName(table);
        const key = eventKeys(tableName, number);
        if (calling.isRepeated) repeatedEvents.push(storedKeyOf(tableName, key));
        return key;
      } catch (error) {
        storeErrors.push(error);
        throw error;
      }
    };
    const context = {
      user,
      room,
      params,
      isServer: true,
      timestampMs: clock.wallTimeMs(),
      eventKeyOf,
    };
    const watch = this.#watchOf(room);
    const naming = this.#namingOf(calling, read);
    const call: RenamedCall = await (naming ? withPresentKeys(naming, this.#call) : this.#call);
    const run = (args: unknown) =>
      runDraft(mutation, args, context, read, watch).then((it) =>
        'reason' in it ? this.#withoutHidden(calling, it) : it,
      );
    const drafted = await this.#ask(calling, run, call);
    // The call waits for the store, whatever the app's function has made of the error.
    if (storeErrors.length > 0) throw storeErrors[0];
    if ('reason' in drafted && isOutage(drafted.cause)) {
      this.#warn('a mutation waits for an outage to end', room, drafted.cause);
      throw new RuleFailed('a mutation has met an outage: the server tries again', {
        cause: drafted.cause,
      });
    }
    if ('reason' in drafted) return this.#refusal(room, drafted);
    const gone = await whyEventsGone(this.#partition, room, repeatedEvents);
    if (gone) return gone;
    const unknown = [...drafted.tables.values()].find(({ name }) => !topicOrTable(app, name));
    if (unknown !== undefined) {
      const error = new RangeError(`the app has no table ${unknown.name}: add it to \`topics\``);
      return this.#refusal(room, failureOf(mutation.name, error));
    }
    const stored = storedResult(drafted.result);
    if ('reason' in stored) return stored;
    const { changes } = drafted;
    // The quotas read rows, too.
    const unread = new Set(acceptedMs ? unreadKeysOf(changes, read, call) : []);
    const origin = { services: this.#services, allowance: calling.allowance };
    const changed = await validateRows(origin, mutation.topic.name, room, drafted, read);
    if ('reason' in changed) return this.#refusal(room, this.#withoutHidden(calling, changed));
    const place = { services: this.#services, room, topic: mutation.topic.name };
    if (author !== null && (await wouldAdoptAny(place, read, changed)))
      return calling.allowance === undefined ? HAS_ORPHANS : refused('NotAllowed', MAY_NOT_WRITE);
    const all = changed.map((row) => ({ ...row, author }));
    const rows = acceptedMs
      ? await rowsOfLostCall(this.#partition, { room, acceptedMs }, all, (key) => !unread.has(key))
      : all;
    if ('reason' in rows) return rows;
    let files: FileGrowth | Refused | undefined;
    if (app.hasFiles && author !== null) {
      const added = await referencesOfRows(app, mutation.topic.name, this.#call, changed, read);
      if ('reason' in added) return this.#refusal(room, this.#withoutHidden(calling, added));
      files = await this.#authorizeFiles(calling, added);
    }
    if (files !== undefined && 'reason' in files) return files;
    const full = this.#services.whyFull?.();
    if (full !== undefined && changed.some(({ value }) => value !== null)) return full;
    const refusal = await calling.admit?.(changed, stored.result, read, files);
    if (refusal !== undefined) return refusal;
    if (call.missing?.length) await this.#checkMissing(naming!, author, call.missing, changed);
    if (repeatedEvents.length > 0) await this.#tellNewKeys(calling, repeatedEvents, starts);
    // Only a page sends a call again.
    const needsProof = starts.size > 0 && calling.allowance !== undefined;
    const proof = needsProof ? [textHeader(PROOF_HEADER, proofOfKeys(prover, name, starts))] : [];
    return { records: recordsOfCall(calling, rows, stored.result, proof) };
  }

  #warn(message: string, room: string, error: unknown): void {
    this.#services.warnings.warn(message, { mutation: this.mutation.name, room, error });
  }

  #watchOf(room: string): Parameters<typeof runDraft>[4] {
    const { app, clock, refusalGuard } = this.#services;
    return {
      clock,
      guard: refusalGuard,
      timeoutMs: app.limits.ruleTimeoutMs,
      onLateUse: (error: unknown) =>
        this.#warn('a mutation has used `tx` after its end, without effect', room, error),
      onForgottenRead: (error: unknown) =>
        this.#warn('a mutation that was refused has not awaited one of its reads', room, error),
    };
  }

  #namingOf({ room, write }: Calling, read: ReadRows): Naming | undefined {
    const onSearch = (keys: number): void => void (read.reads += keys / KEYS_PER_ROW);
    // Only a page keeps a call beyond a restore.
    return write && { services: this.#services, partition: this.#partition, room, write, onSearch };
  }

  /** References in other rooms, in databases and in other systems are out of the server's sight. */
  async #tellNewKeys(
    { room, author, write, keysProof }: Calling,
    storedKeys: readonly string[],
    starts: EventKeyStarts,
  ): Promise<void> {
    if (write === undefined) return;
    const keys = storedKeys.map(keyInTable);
    const repeated = RepeatedEvents.of(this.#services);
    if (keysProof !== undefined) {
      // A further restore has lost the note together with the call.
      if (starts.has(MAYBE_RENAMED)) await repeated.remember(keys);
      return;
    }
    const isRestored = await isAfterRestore(this.#partition, write);
    const { name } = this.mutation;
    const fields = { mutation: name, room, user: author, keys: keys.slice(0, TOLD_KEYS_MAX) };
    repeated.log({ ...fields, events: keys.length });
    if (isRestored || mayPredateAttachment(this.#partition, write)) {
      await repeated.remember(keys);
      starts.set(MAYBE_RENAMED, 0);
    }
    if (!isRestored) return;
    this.#services.warnings.warn(
      'a call appends events that may have had other keys before a restore: look for references that end with the same 9 characters',
      fields,
      name,
    );
  }

  /** Fails with `AwaitsLostWrite`. */
  async #checkMissing(
    naming: Naming,
    author: string | null,
    missing: readonly string[],
    rows: readonly ChangedRow[],
  ): Promise<void> {
    const { room } = naming;
    const named = rows.flatMap(({ key, value }) =>
      value === null ? [] : [...eventKeysIn(utf8Encode(key)), ...eventKeysIn(value)],
    );
    const stored = new Set(named.map(({ key }) => key));
    const keys = await danglingAmong(
      naming,
      missing.filter((key) => stored.has(key)),
    );
    if (keys.length === 0) return;
    await waitForEvents(naming);
    const { name } = this.mutation;
    this.#services.warnings.warn(
      'a mutation stores the key of an event that its room lacks, as after a restore: if the event returns with a new key, that ends with the same 9 characters',
      { mutation: name, room, user: author, keys: keys.slice(0, TOLD_KEYS_MAX) },
      name,
    );
  }

  #authorizeFiles(
    { user, room, author, allowance }: Calling,
    added: readonly FoundReference[],
  ): Promise<FileGrowth | Refused> | undefined {
    if (added.length === 0) return undefined;
    this.#fileCaller ??= { services: this.#services, who: author };
    const write = { user, room, topic: this.mutation.topic.name, allowance };
    return authorizeFiles(this.#fileCaller, write, added);
  }

  async #whyArgumentsRefused(calling: Calling): Promise<Refused | undefined> {
    const given = referencesOfArguments(this.#call);
    const files = 'reason' in given ? given : await this.#authorizeFiles(calling, given);
    return files === undefined || 'reason' in files ? files : calling.admitFiles?.(files);
  }

  /** The bridge appends the rows in the name of this call, which ends it. Then the verdict does not count. */
  async #decideOutside(calling: Calling): Promise<CallVerdict> {
    const { app, warnings } = this.#services;
    const { name } = this.mutation;
    const { room, author, writer, sequence } = calling;
    const refusal =
      calling.forbidden ??
      (app.hasFiles && author !== null ? await this.#whyArgumentsRefused(calling) : undefined);
    const last = await this.#partition.ask(({ writes }) => writes.last(room, writer.key));
    const follows = last >= 0 && last < sequence ? last : undefined;
    const answer = await this.#ask(calling, (args) =>
      this.#runOutside(calling, { args, follows }, refusal),
    );
    if ('reason' in answer) return this.#refusal(room, answer);
    if (answer.relayed !== undefined) {
      // Unless the log has lost the call, this ends it.
      await this.#partition.sync();
      const { result, hasPublished } = answer.relayed;
      const notice = hasPublished ? await this.#noticeOfLoss(calling) : [];
      return { records: recordsOfGroup(room, [], groupCallOf(calling, result), notice) };
    }
    if (await this.#partition.changes.until(calling.hasEnded, app.limits.ruleTimeoutMs))
      return { offset: -1 };
    warnings.warn('the rows of a mutation have not arrived: does a bridge run? Is it behind?', {
      mutation: name,
    });
    throw new Error(`no bridge has brought the rows of ${name}`);
  }

  /** For a call that has published something, which no reconciliation brings back. */
  async #noticeOfLoss({ room, writer, sequence, author }: Calling): Promise<HeaderInput[]> {
    const found = await this.#partition.ask(({ writes }) =>
      writes.find(room, writer.key, sequence),
    );
    if (typeof found === 'object') return [];
    const { name } = this.mutation;
    this.#services.warnings.warn(
      'the log has lost a call of a mutation, as after a restore: what that has appended or published in Postgres is not repeated',
      { mutation: name, room, user: author },
      name,
    );
    return [textHeader(PROOF_HEADER, PUBLISHED_LOST)];
  }

  /**
   * What goes wrong is logged here, because nobody may wait for the answer any more. `refusal` takes the place of the app's
   * function, so it does not count if an earlier attempt has committed.
   */
  async #runOutside(
    { room, user, writer, sequence, author, allowance, write, sender }: Calling,
    { args, follows }: Pick<GuardedOutsideCall<unknown>, 'args' | 'follows'>,
    refusal: Refused | undefined,
  ): ReturnType<OutsideFunction<unknown>> {
    const { app, clock, warnings, ruleCalls, refusalGuard } = this.#services;
    const { topic, runOutside, name } = this.mutation;
    if (write && sender) this.#reuses ??= reuseCheckOf(this.#services, sender, write);
    try {
      const call: GuardedOutsideCall<unknown> = {
        ...{ user, room, topic: topic.name, writer: writer.id, sequence, follows, args, clock },
        params: app.rulesOf(room)?.params ?? {},
        timeoutMs: app.limits.ruleTimeoutMs,
        givenUpFor: this.#givenUpFor,
        logId: (source) => logIdOf(this.#services, source),
        guarded: (run) =>
          refusal ? Promise.resolve(refusal) : guardedRun(refusalGuard, this.mutation, run),
        whyUndone:
          write &&
          ((incarnation) =>
            whyUndone(
              this.#services,
              this.#partition,
              write,
              writer.id,
              this.#arrival,
              incarnation,
            )),
        orphans:
          author === null ? undefined : orphanCheckOf(this.#services, allowance !== undefined),
        reuses: refusal ? undefined : this.#reuses,
      };
      const answer = await runOutside!(call);
      return 'reason' in answer ? this.#refusal(room, answer) : answer;
    } catch (cause) {
      this.#failures ??= new CallFailures();
      // Only the database can refuse the call, since another attempt may have committed.
      if (this.#failures.add(cause, ruleCalls.healthOf(this.mutation), clock.monotonicMs()))
        this.#givenUpFor = cause;
      warnings.warn(
        'a mutation waits for its database',
        { mutation: name, room, error: cause },
        name,
      );
      throw new RuleFailed('the database has failed: the server tries again', { cause });
    }
  }

  /** A late answer is of no use, because the call has given up its turn by then. */
  async #ask<T>(
    { author, room }: Calling,
    run: (args: unknown) => Promise<T>,
    call = this.#call,
  ): Promise<T | DraftRefused> {
    const { mutation } = this;
    const invoke = (): Promise<T | DraftRefused> =>
      argumentsOf(mutation, call).then(run, (error: unknown) => {
        const refusal = refusalOf(this.#services, mutation.args, error);
        return error instanceof SchemaMismatch ? refusal : UNREADABLE;
      });
    try {
      return await this.#services.ruleCalls.call(
        { who: author },
        { kind: 'write', rule: mutation },
        invoke,
      );
    } catch (cause) {
      if (!(cause instanceof Late)) throw cause;
      const details = { mutation: mutation.name, room, error: cause };
      this.#services.warnings.warn('a mutation is slow, and will run again', details);
      throw new RuleFailed('a mutation has not answered', { cause });
    }
  }

  /** A mutation sees all rows, so what the server says of them is not for a page under a view. The log gets it. */
  #withoutHidden({ room, allowance }: Calling, refusal: DraftRefused): DraftRefused {
    const { errorName, reason, cause = new Error(reason) } = refusal;
    const viewed = [...(this.#services.app.rulesOf(room)?.view?.keys() ?? [])];
    const hasView = viewed.some((name) => splitName(name)[0] === this.mutation.topic.name);
    return hasView && allowance !== undefined && QUOTING_ROWS.includes(errorName)
      ? {
          errorName,
          reason: "the rows of the mutation do not fit: the server's log has the cause",
          cause,
        }
      : refusal;
  }

  #refusal(room: string, { errorName, reason, cause }: DraftRefused): Refused {
    if (cause !== undefined)
      this.#services.warnings.warn(
        errorName === 'Superseded'
          ? 'a call from before a restore is refused'
          : 'a mutation has thrown, so its call is refused',
        { mutation: this.mutation.name, room, error: cause },
        this.mutation.name,
      );
    return { errorName, reason };
  }
}

/** The deletion of a renamed event counts as having read it, because the event is older although it was stored later. */
const unreadKeysOf = (
  changes: ReadonlyMap<string, Uint8Array | null>,
  read: ReadRows,
  { renamed }: RenamedCall,
): string[] =>
  [...changes.keys()].filter(
    (key) => !read.includes(key) && !(renamed?.has(key) && changes.get(key) === null),
  );

function recordsOfCall(
  calling: Calling,
  rows: readonly GroupMember[],
  result: string | undefined,
  proof: readonly HeaderInput[],
): Prepared['records'] {
  const { room, acceptedMs } = calling;
  // A resent write is known by this header (log/landmark-watch.ts). Rows have it anyway, but not the mark of a call without any.
  const isBare = acceptedMs !== undefined && rows.length === 0;
  const last = isBare ? [...proof, textHeader(RESTORED_HEADER, String(acceptedMs))] : proof;
  return recordsOfGroup(room, rows, groupCallOf(calling, result), last);
}

const groupCallOf = (
  { writer, sequence, author }: Calling,
  result: string | undefined,
): Parameters<typeof recordsOfGroup>[2] => ({ writer: writer.id, sequence, author, result });
