import { serdes } from '@odradek/client/serdes';
import { utf8Decode } from '@odradek/protocol/utf8';
import { notify } from '@odradek/ports';
import type { PublicUser } from '../../wire/messages.ts';
import type { Member, Presence } from '../api.ts';
import type { Update } from '../link.ts';
import { LazyStore } from './lazy-store.ts';
import type { Activity } from './lazy-store.ts';
import type { Wanted } from './wants.ts';

type SignalListener = (data: unknown, from: PublicUser) => void;

const NOBODY: readonly Member[] = [];

/** Throws TypeError for what JSON would change. */
export const toJson = (value: unknown): string => utf8Decode(serdes.json.serialize(value ?? null));

/** The members and the signals of a room, which come with the same subscription. */
export class PresenceStore extends LazyStore<readonly Member[]> implements Presence {
  readonly #members = new Map<string, Member>();
  readonly #signalListeners = new Map<string, Set<SignalListener>>();
  readonly #showing: Activity = { end: () => this.#show(undefined, {}) };
  #snapshot: readonly Member[] | undefined = NOBODY;
  #watch: Wanted | undefined;
  /** The JSON of the last `set`. */
  #state: string | undefined;
  #fields: Readonly<Record<string, unknown>> = {};
  #own = { state: '', atMs: 0 };
  #shown: Wanted | undefined;

  readonly set = (state: unknown): void => this.#show(toJson(state), this.#fields);

  readonly setField = (name: string, value: unknown): void => {
    const { [name]: _, ...others } = this.#fields;
    this.#show(this.#state, value === undefined ? others : { ...others, [name]: value });
  };

  readonly clear = (): void => this.#show(undefined, this.#fields);

  onSignal(name: string, listener: SignalListener): () => void {
    const own: SignalListener = (data, from) => listener(data, from);
    const listeners = this.#signalListeners.get(name) ?? new Set();
    this.#signalListeners.set(name, listeners.add(own));
    const release = this.hold();
    return () => {
      listeners.delete(own);
      release();
    };
  }

  protected snapshot(): readonly Member[] {
    return (this.#snapshot ??= [...this.#members.values()]);
  }

  protected activate(): void {
    this.#watch = this.room.wants.add<'watch'>({
      want: () => ({ kind: 'watch', room: this.room.name }),
      onUpdate: (update) => this.#receive(update),
      onDetach: () =>
        this.#receive({ type: 'members', isFirst: true, self: undefined, set: [], left: [] }),
    });
  }

  protected deactivate(): void {
    this.#watch?.release();
    this.#members.clear();
    this.#signalListeners.clear();
    this.#snapshot = NOBODY;
  }

  #show(own: string | undefined, fields: Readonly<Record<string, unknown>>): void {
    const { clock, wants, name: room } = this.room;
    const hasFields = Object.keys(fields).length > 0;
    const state = hasFields ? toJson({ ...JSON.parse(own ?? '{}'), ...fields }) : own;
    [this.#state, this.#fields] = [own, fields];
    if (state === undefined) {
      this.#shown?.release();
      this.#shown = undefined;
      return this.room.ended(this.#showing);
    }
    this.#own = { state, atMs: clock.wallTimeMs() };
    if (this.#shown !== undefined) this.#shown.refresh();
    else if (this.room.begin(this.#showing))
      this.#shown = wants.add({ want: () => ({ kind: 'presence', room, ...this.#own }) });
  }

  #receive(update: Update<'watch'>): void {
    if (update.type === 'signal') {
      const listeners = this.#signalListeners.get(update.name);
      return listeners && notify(listeners, this.room.report, JSON.parse(update.data), update.user);
    }
    if (this.#members.size + update.set.length === 0) return;
    if (update.isFirst) this.#members.clear();
    for (const { id, user, state } of update.set)
      this.#members.set(id, { id, user, state: JSON.parse(state), isSelf: id === update.self });
    for (const id of update.left) this.#members.delete(id);
    this.#snapshot = undefined;
    this.changed();
  }
}
