/**
 * The demo is a board with cards that several users edit together. This module sends the local user's name and pointer
 * position to the other users. Each browser tab sends the position up to 20 times a second. If a position cannot be
 * sent, the tab does not try again, because a newer position follows soon.
 */
import { BrokerError } from '@odradek/client';
import type { Bus } from '@odradek/client';
import { NAME_LENGTH_MAX } from '../board/parts.ts';
import { repeatForever } from './retry.ts';

export interface PointerPosition {
  /** Fractions of the board's width and height. */
  readonly x: number;
  readonly y: number;
}

export interface Person {
  readonly id: string;
  readonly name: string;
  /** The number of a colour in the style sheet. */
  readonly hue: number;
  /** Undefined while the pointer is outside the board. */
  readonly spot: PointerPosition | undefined;
}

export interface PointersOptions {
  /** The id of this page. */
  readonly id: string;
  readonly nameOf: () => string;
  /** Whether messages may be held up, as in an election. Nobody is removed for being silent then. */
  readonly isDelayed: () => boolean;
  /**
   * The buses that connect this page with other people: the bus for the tabs of this browser, and the bus for a server.
   */
  readonly buses: readonly Bus[];
}

const TOPIC = 'pointers';
const MINUTE_MS = '60000';
/** The records expire after a moment, so no write waits for the disk. */
const CONFIGS = {
  'retention.ms': MINUTE_MS,
  'segment.ms': MINUTE_MS,
  'segment.bytes': String(1024 * 1024),
  'flush.messages': String(Number.MAX_SAFE_INTEGER),
};

export async function createPointersTopic({ admin }: Bus): Promise<void> {
  try {
    await admin.createTopic({ name: TOPIC, partitions: 1, configs: CONFIGS });
  } catch (error) {
    const exists = error instanceof BrokerError && error.errorName === 'TOPIC_ALREADY_EXISTS';
    if (!exists) throw error;
  }
}

export const HUES = 8;

const SEND_MS = 50;
/** After this time without a message, a page sends its position again, so that others do not remove it. */
const PRESENCE_MS = 2_000;
/** A person without a message for this time is removed. */
const GONE_MS = 5_000;
const CHECK_MS = 1_000;
const PEOPLE_MAX = 50;

export class Pointers {
  readonly #options: PointersOptions;
  readonly #listeners = new Set<() => void>();
  readonly #seenMs = new Map<string, number>();
  /**
   * The buses on which a message is being sent. The value is the message to send next, which is always the newest one.
   */
  readonly #next = new Map<Bus, object | undefined>();
  #people: readonly Person[] = [];
  #hue = Math.floor(Math.random() * HUES);
  #spot: PointerPosition | undefined;
  #sentMs = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(options: PointersOptions) {
    this.#options = options;
    for (const bus of options.buses) void repeatForever(() => this.#listen(bus));
    this.#sendPosition();
    setInterval(() => {
      const nowMs = performance.now();
      if (nowMs - this.#sentMs > PRESENCE_MS) this.#sendPosition();
      if (options.isDelayed()) return;
      for (const [id, seenMs] of this.#seenMs) if (nowMs - seenMs > GONE_MS) this.#forget(id);
    }, CHECK_MS);
    addEventListener('pagehide', () => this.#send({ isLeaving: true }));
  }

  /** Returns the same array until something changes. */
  readonly getSnapshot = (): readonly Person[] => this.#people;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /** The colour of this page. */
  get hue(): number {
    return this.#hue;
  }

  moveTo(spot: PointerPosition | undefined): void {
    this.#spot = spot;
    this.#timer ??= setTimeout(
      () => this.#sendPosition(),
      Math.max(0, this.#sentMs + SEND_MS - performance.now()),
    );
  }

  #sendPosition(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#sentMs = performance.now();
    const { nameOf } = this.#options;
    this.#send({ name: nameOf(), hue: this.#hue, ...(this.#spot && { spot: this.#spot }) });
  }

  #send(value: object): void {
    for (const bus of this.#options.buses)
      if (this.#next.has(bus)) this.#next.set(bus, value);
      else void this.#sendAll(bus, value);
  }

  async #sendAll(bus: Bus, first: object): Promise<void> {
    for (let value: object | undefined = first; value !== undefined; value = this.#next.get(bus)) {
      this.#next.set(bus, undefined);
      await bus.send(TOPIC, { key: this.#options.id, value }).catch(() => {});
    }
    this.#next.delete(bus);
  }

  async #listen(bus: Bus): Promise<void> {
    for await (const { key, value } of bus.consume(TOPIC, { onInvalid: 'skip' })) {
      if (typeof key !== 'string' || key === this.#options.id) continue;
      if ((value as { isLeaving?: unknown } | null)?.isLeaving === true) this.#forget(key);
      const person = personOf(key, value);
      if (person === undefined) continue;
      const others = this.#people.filter(({ id }) => id !== key);
      if (others.length >= PEOPLE_MAX) continue;
      this.#seenMs.set(key, performance.now());
      // If two people have the same colour, one of them changes it.
      if (person.hue === this.#hue && key < this.#options.id) this.#hue = freeHue(this.#people);
      this.#changed([...others, person].toSorted((a, b) => (a.id < b.id ? -1 : 1)));
    }
  }

  #forget(id: string): void {
    this.#seenMs.delete(id);
    this.#changed(this.#people.filter((person) => person.id !== id));
  }

  #changed(people: readonly Person[]): void {
    this.#people = people;
    for (const listener of [...this.#listeners]) listener();
  }
}

/** Returns undefined for an invalid message. */
function personOf(id: string, value: unknown): Person | undefined {
  const { name, hue, spot } = (value ?? {}) as Partial<Person>;
  if (typeof name !== 'string' || !Number.isInteger(hue) || hue! < 0 || hue! >= HUES)
    return undefined;
  const isPart = (part: unknown): boolean => typeof part === 'number' && part >= 0 && part <= 1;
  const { x, y } = spot ?? {};
  return {
    id,
    name: name.slice(0, NAME_LENGTH_MAX),
    hue: hue!,
    spot: isPart(x) && isPart(y) ? { x: x!, y: y! } : undefined,
  };
}

function freeHue(people: readonly Person[]): number {
  const taken = new Set(people.map(({ hue }) => hue));
  const free = Array.from({ length: HUES }, (_, hue) => hue).filter((hue) => !taken.has(hue));
  return free[Math.floor(Math.random() * free.length)] ?? 0;
}
