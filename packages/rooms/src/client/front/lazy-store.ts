import { listen, notify, subscribeOf } from '@odradek/ports';
import type { Clock } from '@odradek/ports';
import type { LaterVersions, PublicUser } from '../../wire/messages.ts';
import type { ConnectionStatus, Store } from '../api.ts';
import type { Failure } from '../errors.ts';
import { Timer } from '../timer.ts';
import type { OutboxMirror } from './outbox-mirror.ts';
import type { ShownOffsets } from './shown-offsets.ts';
import type { Wants } from './wants.ts';

/** What `leave` ends. */
export interface Activity {
  end(): void;
}

export interface Versioned {
  readonly name: string;
  readonly version?: number | undefined;
  readonly tables?: ReadonlyMap<string, Versioned>;
}

/** What the stores and loops of one room share. */
export interface RoomContext {
  readonly name: string;
  readonly clock: Clock;
  readonly wants: Wants;
  readonly mirror: OutboxMirror;
  readonly shownOffsets: ShownOffsets;
  user(): PublicUser | undefined;
  /** As in `Head`. */
  patterns(): string | undefined;
  status(): ConnectionStatus;
  report(error: unknown): void;
  /** `lacking` names a table or an index that the server lacks. Without it, the page stays outdated. */
  outdated(reason: string, lacking?: string): void;
  /** The server has answered from this table or index, so a deploy has brought it if it was lacking. */
  served(name: string): void;
  /** Whether the last server had an older version of this topic or of one of its tables, and so may leave out rows. */
  isAhead(topic: Versioned): boolean;
  /** Whether the last server has renamed, converted or removed fields of those since this page's version, and so may misunderstand a query. */
  isReshaped(topic: Versioned): boolean;
  /**
   * Whether a server with these versions may have misunderstood a query, which `namesFields` beyond those of an index. If no other
   * answer `isComing`, it tells the app whether the page or the server is too old.
   */
  misreads(
    topic: Versioned,
    versions: LaterVersions,
    namesFields: boolean,
    isComing: boolean,
  ): boolean;
  /** The page has met a record of a later version. It tells the app whether the page or the server is too old, and returns that. */
  noteNewer(topic: Versioned): Failure;
  /** Resolves when the first attempt to connect has ended. Only then is the result of `noteNewer` reliable. */
  readonly whenTried: Promise<void>;
  /** Returns false if the client is closed. */
  begin(activity: Activity): boolean;
  ended(activity: Activity): void;
}

/** A component that is mounted again finds its store still there. */
const LINGER_MS = 1_000;

/** A store that wants something of the session only while it is held, and for a moment after. */
export abstract class LazyStore<Snapshot> implements Store<Snapshot>, Activity {
  /** @internal Keeps Vue from wrapping this in a proxy, which would lack the private fields. */
  readonly __v_skip = true;
  readonly room: RoomContext;
  readonly #listeners = new Set<() => void>();
  readonly #holds = new Set<object>();
  readonly #lingering: Timer;
  #isActive = false;

  constructor(room: RoomContext) {
    this.room = room;
    this.#lingering = new Timer(room.clock);
  }

  protected abstract snapshot(): Snapshot;
  protected abstract activate(): void;
  /** Releases the wants, and empties the snapshot. */
  protected abstract deactivate(): void;

  readonly getSnapshot = (): Snapshot => this.snapshot();

  readonly subscribe = subscribeOf(this.getSnapshot, (listener) => {
    const remove = listen(this.#listeners, listener);
    const release = this.hold();
    return () => {
      remove();
      release();
    };
  });

  hold(): () => void {
    const hold = {};
    this.#holds.add(hold);
    this.#lingering.clear();
    if (!this.#isActive && this.room.begin(this)) {
      this.#isActive = true;
      this.activate();
    }
    return () => {
      if (this.#holds.delete(hold) && this.#holds.size === 0 && this.#isActive)
        this.#lingering.set(LINGER_MS, () => this.end());
    };
  }

  end(): void {
    if (!this.#isActive) return;
    const listeners = [...this.#listeners];
    this.#isActive = false;
    this.#lingering.clear();
    this.#holds.clear();
    this.#listeners.clear();
    this.room.ended(this);
    this.deactivate();
    notify(listeners, this.room.report);
  }

  protected changed(): void {
    notify(this.#listeners, this.room.report);
  }
}
