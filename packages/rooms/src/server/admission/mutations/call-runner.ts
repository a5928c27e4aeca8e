/** Decides about one call of a mutation, for a page or for the app's server code. Its lane may ask several times. */
import { SchemaMismatch } from '@odradek/client';
import { utf8Length } from '@odradek/protocol/core';
import type { User } from '../../../app/rules.ts';
import type { Mutation } from '../../../mutations/api.ts';
import { argumentsOf, type Call } from '../../../mutations/call.ts';
import { runDraft, type DraftRefused, type Drafted } from '../../../mutations/draft.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { Services } from '../../services.ts';
import { problemOfValue, refused } from '../validate-form.ts';
import { Asker } from '../../users/asker.ts';
import { Late } from '../../waiting.ts';
import { recordsOfGroup } from '../../log/writes/record-group.ts';
import {
  RuleFailed,
  type Outcome,
  type Prepared,
  type Refused,
  type Write,
} from '../../log/writes/write.ts';
import { ReadRows } from './read-rows.ts';
import { storedResult } from './result.ts';
import { rowsOfLostCall } from '../lost-writes.ts';

export interface Calling extends Pick<Write, 'writer' | 'sequence' | 'room' | 'author'> {
  readonly user: User;
  /** Set if a restored cluster has lost the call. */
  readonly acceptedMs?: number | undefined;
  /** Whether the write has its outcome, or is cancelled. */
  hasEnded(): boolean;
  /** May refuse the changes. */
  admit?(changes: Drafted['changes'], read: ReadRows): Promise<Refused | undefined> | undefined;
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

  constructor(services: Services, partition: FollowedPartition, mutation: Mutation, call: Call) {
    this.mutation = mutation;
    this.scope = mutation.runOutside ? 'outside' : 'room';
    this.#services = services;
    this.#partition = partition;
    this.#call = call;
  }

  /** Rejects if the call has to wait. */
  decide(calling: Calling): Promise<CallVerdict> {
    return this.scope === 'room' ? this.#decideHere(calling) : this.#decideOutside(calling);
  }

  async #decideHere(calling: Calling): Promise<CallVerdict> {
    const { app, clock } = this.#services;
    const { mutation } = this;
    const { room, user, author, acceptedMs } = calling;
    const read = (this.read = new ReadRows(this.#partition, mutation.topic, room));
    const params = app.rulesOf(room)?.params ?? {};
    const context = { user, room, params, isServer: true, timestampMs: clock.wallTimeMs() };
    const drafted = await this.#ask(calling, (args) => runDraft(mutation, args, context, read));
    if ('reason' in drafted) return this.#refusal(room, drafted);
    const stored = storedResult(drafted.result);
    if ('reason' in stored) return stored;
    const { changes } = drafted;
    // The quotas read rows, too.
    const unread = new Set(
      acceptedMs ? [...changes.keys()].filter((key) => !read.includes(key)) : [],
    );
    const refusal = this.#problemOf(changes) ?? (await calling.admit?.(changes, read));
    if (refusal !== undefined) return refusal;
    const { version = 1 } = mutation.topic;
    const all = Array.from(changes, ([key, value]) => ({ key, value, version, author }));
    const rows = acceptedMs
      ? await rowsOfLostCall(this.#partition, { room, acceptedMs }, all, (key) => !unread.has(key))
      : all;
    return { records: recordsOfGroup(room, rows, groupCallOf(calling, stored.result)) };
  }

  /** The bridge appends the rows in the name of this call, which ends it. Then the verdict does not count. */
  async #decideOutside(calling: Calling): Promise<CallVerdict> {
    const { app, warnings } = this.#services;
    const { topic, runOutside, name } = this.mutation;
    const { room, user, writer, sequence } = calling;
    const params = app.rulesOf(room)?.params ?? {};
    const call = { user, room, params, topic: topic.name, writer: writer.id, sequence };
    const answer = await this.#ask(calling, (args) =>
      runOutside!({ ...call, args }).catch((cause: unknown) => {
        warnings.warn('a mutation waits for its database', { mutation: name, error: cause });
        throw new RuleFailed('the database has failed: the server tries again', { cause });
      }),
    );
    if ('reason' in answer) return this.#refusal(room, answer);
    if (answer.relayed !== undefined) {
      // Unless the log has lost the call, this ends it.
      await this.#partition.sync();
      return { records: recordsOfGroup(room, [], groupCallOf(calling, answer.relayed.result)) };
    }
    if (await this.#partition.changes.until(calling.hasEnded, app.limits.ruleTimeoutMs))
      return { offset: -1 };
    warnings.warn('the rows of a mutation have not arrived: does a bridge run?', {
      mutation: name,
    });
    throw new Error(`no bridge has brought the rows of ${name}`);
  }

  /** A late answer is of no use, because the call has given up its turn by then. */
  async #ask<T>(
    { author, room }: Calling,
    run: (args: unknown) => Promise<T>,
  ): Promise<T | DraftRefused> {
    const { mutation } = this;
    const invoke = (): Promise<T | DraftRefused> =>
      argumentsOf(mutation, this.#call).then(run, mismatch);
    try {
      return await new Asker(this.#services, author).call('write', mutation, invoke);
    } catch (cause) {
      if (!(cause instanceof Late)) throw cause;
      const details = { mutation: mutation.name, room, error: cause };
      this.#services.warnings.warn('a mutation is slow, and will run again', details);
      throw new RuleFailed('a mutation has not answered', { cause });
    }
  }

  #refusal(room: string, { errorName, reason, cause }: DraftRefused): Refused {
    if (cause !== undefined)
      this.#services.warnings.warn('a mutation has thrown, so its call is refused', {
        ...{ mutation: this.mutation.name, room, error: cause },
      });
    return { errorName, reason };
  }

  #problemOf(changes: Drafted['changes']): Refused | undefined {
    const { app } = this.#services;
    const { recordBytes } = app.limits;
    let bytes = 0;
    for (const [key, value] of changes) {
      bytes += utf8Length(key) + (value?.length ?? 0);
      if (bytes > recordBytes)
        return refused('RecordTooLarge', `the rows of a mutation may have ${recordBytes} bytes`);
      const problem = problemOfValue(app, this.mutation.topic, value);
      if (problem !== undefined) return refused('InvalidRecord', problem);
    }
    return undefined;
  }
}

const groupCallOf = (
  { writer, sequence, author }: Calling,
  result: string | undefined,
): Parameters<typeof recordsOfGroup>[2] => ({ writer: writer.id, sequence, author, result });

function mismatch(error: unknown): Refused {
  const reason = error instanceof SchemaMismatch ? error.message : 'the arguments cannot be read';
  return refused('SchemaMismatch', reason.slice(0, 1000));
}
