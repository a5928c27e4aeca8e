/** An actor that a host has loaded. It keeps the state after the last good step as text, to undo a step that fails. */
import { describeExcess, messageOf } from '@odradek/ports/errors';
import { utf8Length } from '@odradek/protocol/core';
import { ActorError } from '../errors.ts';
import type { Creation } from '../records/address.ts';
import { RECORD_BYTES_MAX, RECORD_LIMIT_NAME } from '../records/events.ts';
import type { MachineState, RecentEvent, StoredActor } from '../records/stored-actor.ts';
import { RECENT_MAX, type WaitingEvent } from '../records/stored-actor.ts';
import { FINISHED_CHILDREN_MAX } from './family.ts';
import { LiveActor, type Surroundings } from './live-actor.ts';
import { revivedState, versionOf } from './restore.ts';

const NO_STATE = 'null';
const REASON_CHARACTERS_MAX = 500;

/** A `MachineState` as text and as JSON. */
export interface Saved {
  readonly text: string;
  readonly json: MachineState | null;
}

export class Resident {
  readonly id: string;
  /** Undefined for an id without an actor. */
  born: string | undefined;
  step = 0;
  revision = 0;
  offset = -1;
  keys = '';
  /** Set from the moment that a host could not run the actor, until it has caught up. */
  waiting: { reason: string; readonly events: WaitingEvent[] } | undefined;
  /** Whether this host has found that it cannot run the actor. */
  isBlocked = false;
  live: LiveActor | undefined;
  readonly #surroundings: Surroundings;
  #recent: RecentEvent[] = [];
  /** The same as JSON, from the first time that they are written. */
  #recentTexts: string[] | undefined;
  #setAside: number | undefined;
  #state = NO_STATE;
  #version = 0;
  #isFinished = false;
  #timerMs = Infinity;
  /** When a new host, and when this one, has to start an effect. */
  #effectsDueMs = Infinity;
  #effectsWakeMs = Infinity;
  #wasUsed = false;

  constructor(surroundings: Surroundings, id: string, record: string | undefined) {
    this.#surroundings = surroundings;
    this.id = id;
    if (record === undefined) return;
    const stored = JSON.parse(record) as StoredActor;
    const { born, step, revision, offset, keys = '', waiting, state } = stored;
    Object.assign(this, { born, step, revision, offset, keys, waiting });
    this.#recent = [...stored.recent];
    this.#setAside = stored.setAside;
    this.#setState({ text: JSON.stringify(state), json: state });
  }

  get sizeBytes(): number {
    return this.#state.length + this.keys.length;
  }

  /** Whether a step has succeeded. */
  get hasState(): boolean {
    return this.#state !== NO_STATE;
  }

  /** Whether it has begun and not finished, and no newer host has stored it. */
  get isActive(): boolean {
    return (
      this.hasState && !this.#isFinished && this.#version <= versionOf(this.#surroundings.kind)
    );
  }

  /** When a host that takes over has to load the actor. */
  get dueMs(): number {
    return this.waiting === undefined ? Math.min(this.#timerMs, this.#effectsDueMs) : 0;
  }

  /** When this host has to look at the actor. */
  get wakeMs(): number {
    if (this.waiting !== undefined) return this.isBlocked ? Infinity : 0;
    return Math.min(this.#timerMs, this.live?.effects.wakeMs ?? this.#effectsWakeMs);
  }

  /** A `StoredActor`, or undefined. */
  get record(): string | undefined {
    const keys = this.keys === '' ? '' : `"keys":"${this.keys}",`;
    const waiting = this.waiting === undefined ? '' : `"waiting":${JSON.stringify(this.waiting)},`;
    return this.#recordWith(keys + waiting);
  }

  /** The same without what only hosts need. */
  get reply(): string | undefined {
    const waiting = this.waiting && { ...this.waiting, events: [] };
    return this.#recordWith(waiting === undefined ? '' : `"waiting":${JSON.stringify(waiting)},`);
  }

  /** Undefined if this host can run the actor, and take an event of this version. */
  whyUnable(eventVersion: number): string | undefined {
    const version = versionOf(this.#surroundings.kind);
    if (this.#version > version)
      return `it has version ${this.#version}, and the host has version ${version}`;
    if (eventVersion > version)
      return `it has an event of version ${eventVersion}, and the host has version ${version}`;
    try {
      if (this.hasState) this.awaken();
      return undefined;
    } catch (error) {
      this.sleep();
      return `its snapshot does not fit the machine: ${messageOf(error).slice(0, REASON_CHARACTERS_MAX)}`;
    }
  }

  /** Throws if the state does not fit the machine. */
  awaken(creation?: Creation): LiveActor {
    if (this.live !== undefined) return this.live;
    const state = this.hasState ? this.#parsed() : null;
    this.live = new LiveActor(
      this.#surroundings,
      this.id,
      this.born!,
      state,
      creation,
      this.#recent,
    );
    if (state === null) return this.live;
    // A deployment may have changed the timers and the effects.
    const isMigrated = state.version < versionOf(this.#surroundings.kind);
    this.accept(isMigrated ? this.save() : this.#serialized(FINISHED_CHILDREN_MAX));
    return this.live;
  }

  /** After a step or a migration. Throws if the state cannot be stored. */
  save(): Saved {
    let sizeBytes = 0;
    for (const finishedChildren of [FINISHED_CHILDREN_MAX, 0]) {
      const saved = this.#serialized(finishedChildren);
      const { text } = saved;
      if (3 * text.length <= RECORD_BYTES_MAX) return saved;
      sizeBytes = utf8Length(text);
      if (sizeBytes <= RECORD_BYTES_MAX) return saved;
    }
    throw new ActorError(
      describeExcess('the snapshot', sizeBytes, RECORD_LIMIT_NAME, RECORD_BYTES_MAX),
    );
  }

  /**
   * Changes the timers or the effects without a step. That must not fail, so it has no limit of size, and it goes back
   * to the accepted state if a running effect has put something into its input that cannot be stored.
   *
   * @param change - returns whether it has changed anything
   */
  amend(change: (live: LiveActor) => boolean): boolean {
    if (!change(this.awaken())) return false;
    try {
      this.accept(this.#serialized(FINISHED_CHILDREN_MAX));
    } catch (cause) {
      const { kind, report } = this.#surroundings;
      report(
        new ActorError(
          `an effect of ${kind.name}/${this.id} has changed its input, so all start again`,
          { cause },
        ),
      );
      this.sleep();
      change(this.awaken());
      this.accept(this.#serialized(FINISHED_CHILDREN_MAX));
    }
    return true;
  }

  /** Takes the result of `save` as the state to come back to. */
  accept(saved: Saved): void {
    this.live!.commit();
    this.#setState(saved);
  }

  /** Goes back to the accepted state after a step has failed. Effects that were running go on. */
  undo(): void {
    if (this.live?.canUndo === true) this.live.undo(this.#parsed());
    else this.sleep();
  }

  /**
   * Many actors get one event in a long time. Their XState actors would stay just long enough to become old garbage, so
   * only the second use keeps one.
   */
  afterUse(): void {
    if (!this.#wasUsed && this.live?.effects.isBusy === false) {
      this.#effectsWakeMs = this.live.effects.wakeMs;
      this.sleep();
    }
    this.#wasUsed = true;
  }

  note(event: RecentEvent): void {
    this.#recentTexts?.push(JSON.stringify(event));
    if (this.#recent.push(event) <= RECENT_MAX) return;
    this.#recentTexts?.shift();
    const { isSetAside, offset } = this.#recent.shift()!;
    if (isSetAside) this.#setAside = offset ?? this.#setAside;
  }

  /** Goes back to the accepted state, and stops the effects. */
  sleep(): void {
    this.live?.dispose();
    this.live = undefined;
  }

  /** Whether it has finished, and has been kept for long enough. A newer version may keep it for longer. */
  isExpired(nowMs: number): boolean {
    const isOurs = this.#version <= versionOf(this.#surroundings.kind);
    return isOurs && this.#isFinished && this.#timerMs <= nowMs && !this.waiting?.events.length;
  }

  remove(): void {
    this.sleep();
    Object.assign(this, { born: undefined, step: 0, offset: -1, keys: '', waiting: undefined });
    this.isBlocked = false;
    this.#recent = [];
    this.#recentTexts = undefined;
    this.#setAside = undefined;
    this.#setState({ text: NO_STATE, json: null });
  }

  #serialized(finishedChildren: number): Saved {
    const json = this.live!.save(finishedChildren);
    return { text: JSON.stringify(json), json };
  }

  #parsed(): MachineState {
    return revivedState(JSON.parse(this.#state) as MachineState);
  }

  #recordWith(more: string): string | undefined {
    const { born, step, revision, offset } = this;
    if (born === undefined) return undefined;
    this.#recentTexts ??= this.#recent.map((event) => JSON.stringify(event));
    const numbers = `"step":${step},"revision":${revision},"offset":${offset}`;
    const setAside = this.#setAside === undefined ? '' : `"setAside":${this.#setAside},`;
    return `{"born":"${born}",${numbers},${setAside}${more}"recent":[${this.#recentTexts.join()}],"state":${this.#state}}`;
  }

  #setState({ text, json }: Saved): void {
    const { removeAfterMs = Infinity } = this.#surroundings.kind.options;
    const next = json?.timers?.find(({ isSetAside }) => !isSetAside);
    this.#state = text;
    this.#version = json?.version ?? 0;
    this.#isFinished = json?.finishedMs !== undefined;
    this.#timerMs = next?.dueMs ?? (json?.finishedMs ?? Infinity) + removeAfterMs;
    this.#effectsDueMs = Infinity;
    for (const { isSetAside, retryMs = 0 } of json?.effects ?? [])
      if (!isSetAside) this.#effectsDueMs = Math.min(this.#effectsDueMs, retryMs);
    this.#effectsWakeMs = this.#effectsDueMs;
  }
}
