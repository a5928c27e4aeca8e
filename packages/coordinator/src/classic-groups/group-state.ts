/**
 * The in-memory state of one classic group: its members and their sessions, its state machine, and the number of its
 * in-flight appends to __consumer_offsets. The classes `Group`, `GroupJoins` and `GroupMachineEffects` all work on this
 * state.
 */
import type { Clock, Logger, Random } from '@odradek/ports';
import type { ErrorCode } from '@odradek/protocol';
import type { GroupConfig } from '../groups/config.ts';
import { phaseOf } from './group-actors.ts';
import type { GroupActor, GroupActors, GroupEffects } from './group-actors.ts';
import type { GroupEvent, GroupPhase } from './group.machine.ts';
import type { GroupRecord, GroupMetadata } from '../groups/records/records.ts';
import { dismiss } from './replies.ts';
import { groupErrorOf } from '../shards/append-errors.ts';
import { Roster } from './roster.ts';
import type { Member } from './member.ts';
import { Sessions } from './sessions.ts';
import type { Expired } from './sessions.ts';

/** What a group needs from the coordinator of its partition of __consumer_offsets. */
export interface GroupEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly actors: GroupActors;
  config(): GroupConfig;
  /**
   * Calls `settled` once, after `append` has returned: with NONE when the records are committed and replayed, otherwise
   * with the error of the append.
   */
  append(records: readonly GroupRecord[], settled: (errorCode: ErrorCode) => void): void;
  /** Whether groups get no partitions of the topic for now. */
  isPaused(topic: string): boolean;
  /** The last committed metadata of the group. */
  storedMetadata(groupId: string): GroupMetadata | undefined;
}

export interface GroupListener {
  /** The group is idle. It can be closed, unless its last generation could not be written to the log. */
  onIdle(): void;
  /** An invariant of the group was violated. */
  onBroken(error: unknown): void;
  onExpired(expired: Expired): void;
}

export class GroupState {
  readonly groupId: string;
  readonly environment: GroupEnvironment;
  readonly roster: Roster;
  readonly sessions: Sessions;
  /** When the group entered its current state (wall time). */
  stateTimestampMs: number;
  /** The assignment that the group leader has sent, until its write to the log begins. */
  assignments: ReadonlyMap<string, Uint8Array> = new Map();
  readonly #listener: GroupListener;
  /** The `stateTimestampMs` that the log contained when this object was created, or -1. */
  readonly #storedTimestampMs: number;
  #actor!: GroupActor;
  #seen: ReturnType<GroupActor['getSnapshot']> | undefined;
  #phase: GroupPhase = 'Dead';
  #appendsInFlight = 0;

  constructor(groupId: string, environment: GroupEnvironment, listener: GroupListener) {
    const stored = environment.storedMetadata(groupId);
    this.groupId = groupId;
    this.environment = environment;
    this.#listener = listener;
    this.roster = stored === undefined ? new Roster() : Roster.restore(stored);
    this.sessions = new Sessions(environment.clock, this.roster, (expired) =>
      listener.onExpired(expired),
    );
    this.stateTimestampMs = environment.clock.wallTimeMs();
    this.#storedTimestampMs = stored?.stateTimestampMs ?? -1;
  }

  /** Starts the state machine and the sessions. Call this once, before any other method. */
  start(effects: GroupEffects): void {
    const { environment, roster } = this;
    const input = {
      roster: roster.facts(),
      initialRebalanceDelayMs: environment.config().initialRebalanceDelayMs,
    };
    this.#actor = environment.actors.create(input, effects, (error) =>
      this.#listener.onBroken(error),
    );
    this.#actor.start();
    if (this.#storedTimestampMs !== -1) this.stateTimestampMs = this.#storedTimestampMs;
    for (const member of roster.members.values()) this.sessions.renew(member);
  }

  get actor(): GroupActor {
    return this.#actor;
  }

  get phase(): GroupPhase {
    const snapshot = this.#actor.getSnapshot();
    if (snapshot !== this.#seen) {
      this.#seen = snapshot;
      this.#phase = phaseOf(snapshot);
    }
    return this.#phase;
  }

  /** The group has no members, no pending writes, and no assigned member ids that have not joined yet. */
  get isIdle(): boolean {
    return this.phase === 'Empty' && this.roster.pending.size === 0 && this.#appendsInFlight === 0;
  }

  remove(member: Member, errorCode: ErrorCode): void {
    dismiss(member, errorCode);
    this.roster.remove(member);
  }

  append(metadata: GroupMetadata, settled: (errorCode: ErrorCode) => void): void {
    this.#appendsInFlight++;
    this.environment.append(
      [{ type: 'groupMetadata', groupId: this.groupId, value: metadata }],
      (errorCode) => {
        this.#appendsInFlight--;
        if (this.phase === 'Dead') return;
        settled(groupErrorOf(errorCode));
        this.reportIfIdle();
      },
    );
  }

  reportIfIdle(): void {
    if (this.isIdle) this.#listener.onIdle();
  }

  /** Sends an event with the current facts of the roster. */
  notify(type: 'member.left' | 'pending.changed' | 'rebalance.requested'): void {
    this.send({ type, roster: this.roster.facts() });
  }

  send(event: GroupEvent): void {
    this.#actor.send(event);
  }

  log(message: string, fields: Record<string, unknown>): void {
    this.environment.logger.info(message, {
      groupId: this.groupId,
      generation: this.roster.generation,
      ...fields,
    });
  }
}
