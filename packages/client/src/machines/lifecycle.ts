/**
 * A small runtime for the client's state machines. The client does not use the XState library, because that would add
 * considerably to the code that web pages download at startup (see docs/internals/client.md).
 */

/**
 * A state machine as a table, which contains the next state for each state and event. The entry 'ignored' means that
 * the event has no effect. The compiler checks that every state has an entry for every event.
 *
 * The table also names the functions to call when a state is entered or left. The owner of the state machine provides
 * these functions.
 */
export interface Machine<
  State extends string,
  Event extends string,
  Effect extends string = never,
  Tag extends string = never,
> {
  readonly id: string;
  readonly initial: State;
  readonly states: Readonly<Record<State, StateRow<State, Event, Effect, Tag>>>;
}

type StateRow<
  State extends string,
  Event extends string,
  Effect extends string,
  Tag extends string,
> = {
  /** Properties of the state that the owner can ask for with `hasTag`. */
  readonly tags?: readonly Tag[];
  /** Runs when the state is entered, even from the same state. */
  readonly entry?: Effect;
  readonly exit?: Effect;
} & (
  | { readonly on: Readonly<Record<Event, State | 'ignored'>> }
  | { readonly type: 'final'; readonly on?: undefined }
);

export interface LifecycleSnapshot<State extends string, Context> {
  readonly value: State;
  readonly context: Context;
}

/** Holds the current state of a state machine. */
export class Lifecycle<
  State extends string,
  Event extends string,
  Effect extends string,
  Tag extends string,
  Context extends object,
> {
  /** Receives the errors of listeners. The owner sets it before anyone can subscribe. */
  declare report: (error: unknown) => void;
  readonly #machine: Machine<State, Event, Effect, Tag>;
  readonly #effects: Readonly<Record<Effect, () => void>>;
  readonly #listeners = new Set<() => void>();
  #snapshot: LifecycleSnapshot<State, Context>;

  constructor(
    machine: Machine<State, Event, Effect, Tag>,
    context: Context,
    effects: Readonly<Record<Effect, () => void>>,
  ) {
    this.#machine = machine;
    this.#effects = effects;
    this.#snapshot = { value: machine.initial, context };
  }

  readonly getSnapshot = (): LifecycleSnapshot<State, Context> => this.#snapshot;

  /** Calls `listener` after each event that was not ignored. Returns a function that removes the listener. */
  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  hasTag(tag: Tag): boolean {
    return this.#row.tags?.includes(tag) === true;
  }

  /** Handles an event. `changes` are changes of the context. If the event is ignored, they are ignored, too. */
  send(event: Event, changes: Partial<Context> = {}): void {
    const before = this.#row;
    const next = before.on?.[event] ?? 'ignored';
    if (next === 'ignored') return;
    const value = next as State;
    this.#snapshot = { value, context: { ...this.#snapshot.context, ...changes } };
    for (const effect of [before.exit, this.#row.entry])
      if (effect !== undefined) this.#effects[effect]();
    for (const listener of this.#listeners)
      try {
        listener();
      } catch (error) {
        this.report(error);
      }
  }

  get #row(): StateRow<State, Event, Effect, Tag> {
    return this.#machine.states[this.#snapshot.value];
  }
}
