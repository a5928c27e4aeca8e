/** An `ActorRef` for a durable actor, over any link. */
import { AbortSource } from '@odradek/client/abort-source';
import { toObserver } from 'xstate';
import type { AnyEventObject, AnyMachineSnapshot, Observer, Snapshot, Subscription } from 'xstate';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { Durable } from '../kind.ts';
import { roomOf } from '../records/address.ts';
import { KEY_LENGTH_MAX, checkEvent } from '../records/events.ts';
import type { ActorStatus, AskOptions, SendOptions } from './api.ts';
import type { Link, View } from './link.ts';
import { predicted, restored, type Restored } from './snapshots.ts';

type Listener<T> = Observer<T> | ((value: T) => void);

/** One table serves all calls, because programs share an object of options between them. */
const CALL_OPTIONS: OptionTable<AskOptions & SendOptions> = {
  idempotencyKey: 'any',
  input: 'any',
  timeoutMs: 'numeric',
  signal: 'object',
};

interface Shown {
  readonly view: View;
  /** Of the view's record, or of the last one that has fitted the machine. */
  readonly base: Restored;
  readonly misfit: Error | undefined;
  readonly snapshot: AnyMachineSnapshot;
  readonly status: ActorStatus;
}

export class Handle {
  /** @internal Keeps Vue from wrapping this in a proxy, which would lack the private fields. */
  readonly __v_skip = true;
  readonly id: string;
  readonly sessionId: string;
  readonly #kind: Durable;
  readonly #link: Link;
  readonly #observers = new Set<Observer<AnyMachineSnapshot>>();
  #unwatch: (() => void) | undefined;
  #shown: Shown | undefined;
  #isNotifying = false;

  constructor(kind: Durable, id: string, link: Link) {
    this.id = id;
    this.sessionId = roomOf({ kind: kind.name, id });
    this.#kind = kind;
    this.#link = link;
  }

  get src(): Durable['machine'] {
    return this.#kind.machine;
  }

  readonly getSnapshot = (): AnyMachineSnapshot => this.#show().snapshot;

  readonly getStatus = (): ActorStatus => this.#show().status;

  readonly send = (event: AnyEventObject, options?: SendOptions): Promise<void> => {
    checkOptions('actor.send', options, CALL_OPTIONS);
    checkEvent(event);
    const sent = this.#link.send(event, checked(options ?? {}));
    sent.catch((error: unknown) => this.#link.report(error));
    return sent;
  };

  /** XState's `sendTo` calls it, in a machine that is not durable. */
  _send(event: AnyEventObject): void {
    void this.send(event);
  }

  async ask(
    event: AnyEventObject,
    options: AskOptions & SendOptions = {},
  ): Promise<AnyMachineSnapshot> {
    checkOptions('actor.ask', options, CALL_OPTIONS);
    checkEvent(event);
    return restored(this.#kind, this.id, await this.#link.ask(event, checked(options))).snapshot;
  }

  async create(
    input: unknown,
    options: AskOptions & SendOptions = {},
  ): Promise<AnyMachineSnapshot> {
    checkOptions('actor.create', options, CALL_OPTIONS);
    const record = await this.#link.command('create', checked({ ...options, input }));
    return restored(this.#kind, this.id, record).snapshot;
  }

  async load(options: AskOptions = {}): Promise<AnyMachineSnapshot> {
    checkOptions('actor.load', options, CALL_OPTIONS);
    return restored(this.#kind, this.id, await this.#link.command('read', options)).snapshot;
  }

  async remove(options: AskOptions = {}): Promise<void> {
    checkOptions('actor.remove', options, CALL_OPTIONS);
    await this.#link.command('remove', options);
  }

  async retry(options: AskOptions = {}): Promise<void> {
    checkOptions('actor.retry', options, CALL_OPTIONS);
    await this.#link.command('retry', options);
  }

  /** Only an observer with `complete` ends with the actor. The others go on, because it can be removed and created again. */
  readonly subscribe = (
    listener: Listener<AnyMachineSnapshot>,
    ...others: [onError?: (error: unknown) => void, onComplete?: () => void]
  ): Subscription => {
    const observer = toObserver(listener, ...others);
    this.#observers.add(observer);
    this.#unwatch ??= this.#link.watch(() => this.#notify());
    // Svelte's `$handle` and `get`. What its `derived` passes cannot be told from `onError`.
    if (others.length === 1 && others[0] === undefined) observer.next?.(this.getSnapshot());
    const signal = new AbortSource();
    // What the handle knows may be old, and the same again would not be announced.
    if (observer.complete !== undefined && this.#isDone)
      this.load({ timeoutMs: Infinity, signal }).then(
        () => this.#complete(),
        (error: unknown) => this.#observers.has(observer) && observer.error?.(error),
      );
    return {
      unsubscribe: () => {
        this.#forget(observer);
        signal.abort(undefined);
      },
    };
  };

  select<T>(
    selector: (snapshot: AnyMachineSnapshot) => T,
    isEqual: (a: T, b: T) => boolean = Object.is,
  ): { get(): T; subscribe(listener: Listener<T>): Subscription } {
    const get = (): T => selector(this.getSnapshot());
    const subscribe = (listener: Listener<T>): Subscription => {
      const observer = toObserver(listener);
      let last = get();
      return this.subscribe(() => {
        const next = get();
        if (!isEqual(last, next)) observer.next?.((last = next));
      });
    };
    return { get, subscribe };
  }

  getPersistedSnapshot(): Snapshot<unknown> {
    return this.#kind.machine.getPersistedSnapshot(this.getSnapshot());
  }

  on(): never {
    throw new TypeError('emitted events stay in the host: use the action `publish`');
  }

  /** The actor's life does not depend on its handles. */
  start(): void {}

  stop(): void {}

  toJSON(): object {
    return { kind: this.#kind.name, id: this.id };
  }

  ['@@observable'](): this {
    return this;
  }

  #notify(): void {
    // An event that an observer sends shows within that call, when the others have yet to get the earlier snapshot.
    if (this.#isNotifying) return void Promise.resolve().then(() => this.#notify());
    const { snapshot } = this.#show();
    this.#isNotifying = true;
    for (const observer of [...this.#observers])
      try {
        if (this.#observers.has(observer)) observer.next?.(snapshot);
      } catch (error) {
        this.#link.report(error);
      }
    this.#isNotifying = false;
    this.#complete();
  }

  /** Of the stored snapshot, and not of a prediction. */
  get #isDone(): boolean {
    return this.#show().base.stored?.state?.snapshot.status === 'done';
  }

  #complete(): void {
    if (!this.#isDone) return;
    for (const observer of [...this.#observers])
      try {
        if (observer.complete === undefined || !this.#observers.has(observer)) continue;
        this.#forget(observer);
        observer.complete();
      } catch (error) {
        this.#link.report(error);
      }
  }

  #forget(observer: Observer<AnyMachineSnapshot>): void {
    if (!this.#observers.delete(observer) || this.#observers.size > 0) return;
    this.#unwatch?.();
    this.#unwatch = undefined;
  }

  #show(): Shown {
    const { view } = this.#link;
    const before = this.#shown;
    if (before?.view === view) return before;
    const isSame = before !== undefined && before.view.record === view.record;
    const { base, misfit } = isSame ? before : this.#restore(view.record);
    const { isReady, record, pending, error = misfit } = view;
    const snapshot = pending.reduce(
      (it, event) => predicted(this.#kind, this.id, it, event),
      base.snapshot,
    );
    const recent = base.stored?.recent ?? [];
    const status = {
      isReady,
      exists: record !== undefined,
      isWaiting: base.stored?.waiting !== undefined,
      pending: pending.length,
      recent,
      error,
    };
    return (this.#shown = { view, base, misfit, snapshot, status });
  }

  #restore(record: string | undefined): Pick<Shown, 'base' | 'misfit'> {
    const base = restored(this.#kind, this.id, record);
    const { misfit } = base;
    if (misfit === undefined) return { base, misfit };
    this.#link.report(misfit);
    // A page could not render a state that it does not know.
    return { base: this.#shown?.base ?? restored(this.#kind, this.id, undefined), misfit };
  }
}

function checked<Options extends SendOptions>(options: Options): Options {
  const { idempotencyKey: key } = options;
  if (key === undefined || (typeof key === 'string' && key !== '' && key.length <= KEY_LENGTH_MAX))
    return options;
  throw new RangeError(`\`idempotencyKey\` must have 1 to ${KEY_LENGTH_MAX} characters`);
}
