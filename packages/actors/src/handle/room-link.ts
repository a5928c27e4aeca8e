/** Reaches an actor through its room: events go through the outbox, and the state is a row of the local copy. */
import { ClientClosed, OutcomeUnknown } from '@odradek/client/client-errors';
import { AbortSource } from '@odradek/client/abort-source';
import { abortable, throwIfAborted } from '@odradek/client/retry';
import { RoomError } from '@odradek/rooms/client/errors';
import type { FrontRoom, RoomWrite, Rows, Timeline } from '@odradek/rooms/client';
import type { AnyEventObject } from 'xstate';
import { ActorError, EventSetAside } from '../errors.ts';
import type { Durable } from '../kind.ts';
import { headersOf, type COMMANDS } from '../records/events.ts';
import { isPlainJson } from '../records/json.ts';
import { RECENT_MAX, type StoredActor } from '../records/stored-actor.ts';
import { versionOf } from '../step/restore.ts';
import type { AskOptions, SendOptions } from './api.ts';
import { ASK_TIMEOUT_MS, type Link, type View } from './link.ts';
import { RoomView } from './room-view.ts';

/** The outbox forgets what the server has accepted. So the events that wait for a host are found in a timeline. */
const EVENTS = { last: 20, keep: 1000 };
const OLDER_EVENTS = 200;

export class RoomLink implements Link {
  readonly #kind: Durable;
  readonly #room: FrontRoom;
  readonly #rows: Rows<StoredActor>;
  readonly #events: Timeline<AnyEventObject>;
  #known = new RoomView();
  #isLoadingOlder = false;

  constructor(kind: Durable, room: FrontRoom) {
    this.#kind = kind;
    this.#room = room;
    this.#rows = room.rows(kind.topics.state);
    this.#events = room.timeline(kind.topics.events, EVENTS);
  }

  get view(): View {
    return this.#known.view;
  }

  watch(listener: () => void): () => void {
    let told = this.view;
    return this.#follow(() => {
      if (told === this.view) return;
      told = this.view;
      listener();
    });
  }

  send(event: AnyEventObject, options: SendOptions): Promise<void> {
    return this.#publish(event, options).then(() => {});
  }

  ask(event: AnyEventObject, options: AskOptions & SendOptions): Promise<string | undefined> {
    return this.#within(options, async (signal) => {
      const offset = await this.#accepted(await this.#publish(event, options), signal);
      await this.#until(() => this.#known.takenOffset >= offset, signal);
      const { recent = [], setAside = -1 } = this.#known.stored ?? {};
      const step = recent.find((it) => it.offset === offset);
      const subject = `the event ${event.type} of ${this.#room.name}`;
      if (step?.isSetAside === true || setAside === offset)
        throw new EventSetAside(`${subject} was set aside: the host has reported why`);
      if (step === undefined && setAside > offset)
        throw new OutcomeUnknown(`${subject} was taken, but may have been set aside`);
      // An actor with the same id whose whole history begins behind the event is a new one.
      if (recent.length < RECENT_MAX && recent.every((it) => (it.offset ?? Infinity) > offset))
        throw new OutcomeUnknown(
          `${subject} was taken or set aside, and then the actor was removed`,
        );
      return this.view.record;
    });
  }

  async command(name: keyof typeof COMMANDS, options: AskOptions): Promise<string | undefined> {
    if (name !== 'read')
      throw new ActorError(`a page cannot ${name} ${this.#room.name}: do it on the app's server`);
    return this.#within(options, async (signal) => {
      await this.#until(() => this.view.isReady && this.view.error === undefined, signal);
      return this.view.record;
    });
  }

  report(error: unknown): void {
    this.#room.host.report(error);
  }

  #publish(event: AnyEventObject, { input, idempotencyKey }: SendOptions): Promise<RoomWrite> {
    if (input !== undefined)
      throw new ActorError(
        `a page cannot give ${this.#room.name} an input: do it on the app's server`,
      );
    if (!isPlainJson(event))
      throw new TypeError(
        `the event ${event.type} goes through a room, so it must be plain JSON: no Date, Map, Set, bigint or reference`,
      );
    const headers = Object.fromEntries(
      headersOf(versionOf(this.#kind), idempotencyKey).map(({ key, value }) => [key, value]),
    );
    return this.#room.publish(this.#kind.topics.events, { value: event, headers });
  }

  /** Resolves with the offset. The caller learns of a refusal, so the outbox need not keep it. */
  async #accepted(write: RoomWrite, signal: AbortSource): Promise<number> {
    const unlisten = this.#room.onRefused((refused) => {
      unlisten();
      return refused.discard();
    }, write.id);
    const outcome = await write.settled({ signal }).catch((error: unknown) => {
      unlisten();
      throw error;
    });
    if (outcome.state === 'refused') throw new RoomError(outcome, this.#room.name);
    unlisten();
    return outcome.offset;
  }

  /** Keeps the view up to date while `work` runs, and limits its time. */
  async #within<T>(options: AskOptions, work: (signal: AbortSource) => Promise<T>): Promise<T> {
    const { timeoutMs = ASK_TIMEOUT_MS, signal } = options;
    const { clock } = this.#room.host;
    throwIfAborted(signal);
    const over = new AbortSource();
    const unfollow = this.#follow(() => {});
    let giveUp!: (error: Error) => void;
    const late = new Promise<never>((_, reject) => (giveUp = reject));
    const message = `${this.#room.name} has not answered within ${timeoutMs} ms: an event that is in the outbox is still sent`;
    const timer =
      timeoutMs === Infinity
        ? undefined
        : clock.setTimeout(() => giveUp(new OutcomeUnknown(message)), timeoutMs);
    try {
      return await abortable(Promise.race([work(over), late]), signal);
    } finally {
      if (timer !== undefined) clock.clearTimeout(timer);
      over.abort(undefined);
      unfollow();
    }
  }

  async #until(holds: () => boolean, signal: AbortSource): Promise<void> {
    let unfollow!: () => void;
    const reached = new Promise<void>((resolve, reject) => {
      unfollow = this.#follow(() => {
        const { error } = this.view;
        if (this.#hasLeft) reject(new ClientClosed(`${this.#room.name} was left or closed`));
        else if (holds()) resolve();
        else if (error instanceof RoomError && !error.retriable) reject(error);
      });
    });
    await abortable(reached, signal).finally(unfollow);
  }

  get #hasLeft(): boolean {
    return this.#room.getSnapshot().state === 'left';
  }

  /** Calls `listener` soon, and after each change of the stores. */
  #follow(listener: () => void): () => void {
    const update = (): void => {
      this.#update();
      listener();
    };
    const ends = [this.#rows.subscribe(update), this.#events.subscribe(update)];
    void Promise.resolve().then(() => ends.length > 0 && update());
    return () => {
      for (const end of ends.splice(0)) end();
    };
  }

  #update(): void {
    // After a sign-out, nothing of the user may stay on the screen.
    if (this.#hasLeft) return void (this.#known = new RoomView());
    const events = this.#events.getSnapshot();
    this.#known.update(this.#rows.getSnapshot(), events);
    if (this.#isLoadingOlder || !this.view.isReady || events.messages.length >= EVENTS.keep) return;
    if (!this.#known.lacksEvents(events)) return;
    this.#isLoadingOlder = true;
    this.#events.loadOlder(OLDER_EVENTS).then(
      () => {
        this.#isLoadingOlder = false;
        if (this.#events.getSnapshot() !== events) this.#update();
      },
      // Offline, the prediction makes do with the local copy.
      () => (this.#isLoadingOlder = false),
    );
  }
}
