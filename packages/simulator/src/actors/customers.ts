/** Orders transfers with idempotency keys, and remembers what it was told. */
import type { Bus } from '@odradek/client';
import { SeededRandom } from '../seeded-random.ts';
import { ACCOUNTS, EVENT_TYPES, WAYS } from './bank.ts';
import type { Account, Accounts, Entry, Transfer, Version } from './bank.ts';

/** A third of the transfers are between so few accounts, which therefore have several steps in one turn. */
const BUSY_ACCOUNTS = 20;
const AMOUNT_MAX = 40;
const DELAY_MS_MAX = 10_000;
/** So many of the last acknowledgements are lost in a crash. */
const FORGOTTEN = 10;

export interface Order extends Transfer {
  readonly sentMs: number;
  /** After a failure, the transfer may happen or not. */
  outcome: 'open' | 'acknowledged' | 'failed';
  /** It was sent again without an acknowledgement, and so may come after later orders. */
  isRepeated?: true;
  /** The caller was told that its step has failed, and not only that its outcome is unknown. */
  refusal?: string;
  /** The journal in the answer to `ask`. */
  answer?: readonly Entry[];
}

export class Customers {
  /** In the order of the calls. */
  readonly orders: Order[] = [];
  repeats = 0;
  #bus: Bus;
  #accounts: Accounts;
  readonly #name: string;
  readonly #random: SeededRandom;

  constructor(bus: Bus, accounts: Accounts, name: string, seed: number) {
    this.#bus = bus;
    this.#accounts = accounts;
    this.#name = name;
    this.#random = new SeededRandom(seed, `customers ${name}`);
  }

  get isWaiting(): boolean {
    return this.orders.some(({ outcome }) => outcome === 'open');
  }

  order(count: number): void {
    for (let made = 0; made < count; made++) void this.#order();
  }

  /** Goes on in a new process, and repeats all of which the last one has left no acknowledgement. */
  restart(bus: Bus, accounts: Accounts): void {
    [this.#bus, this.#accounts] = [bus, accounts];
    this.repeat(
      (order, at) => order.outcome !== 'acknowledged' || at >= this.orders.length - FORGOTTEN,
    );
  }

  repeat(isWanted: (order: Order, at: number) => boolean): void {
    for (const order of this.orders.filter(isWanted)) {
      const isKnown = order.outcome === 'acknowledged';
      if (!isKnown) Object.assign(order, { isRepeated: true, outcome: 'open' });
      this.repeats += 1;
      void this.#submit(order, !isKnown && this.#random.happens(0.1));
    }
  }

  /** Asks the hosts for all accounts. */
  async loadAccounts(): Promise<ReadonlyMap<string, Account>> {
    const load = async (_: unknown, at: number): Promise<[string, Account]> => {
      const { context } = await this.#accounts.get(this.#bus, String(at)).load();
      return [String(at), context as Account];
    };
    return new Map(await Promise.all(Array.from({ length: ACCOUNTS }, load)));
  }

  async #order(): Promise<void> {
    const random = this.#random;
    const among = random.happens(1 / 3) ? BUSY_ACCOUNTS : ACCOUNTS;
    const transfer: Transfer = {
      id: `${this.#name}-${this.orders.length}`,
      from: String(random.below(among)),
      to: String(random.below(among)),
      amount: 1 + random.below(AMOUNT_MAX),
      way: random.pick(WAYS),
      delayMs: random.below(DELAY_MS_MAX),
    };
    const sentMs = this.#bus.cluster.host.clock.wallTimeMs();
    const order: Order = { ...transfer, sentMs, outcome: 'open' };
    this.orders.push(order);
    await this.#submit(order, random.happens(0.1));
  }

  async #submit(order: Order, isAsked: boolean): Promise<void> {
    const { id, from, to, amount, way, delayMs } = order;
    const bus = this.#bus;
    const account = this.#accounts.get(bus, from);
    const type = EVENT_TYPES[(this.#accounts.options.version ?? 1) as Version].transfer;
    const event = { type, transfer: { id, from, to, amount, way, delayMs } satisfies Transfer };
    const options = { idempotencyKey: id };
    try {
      if (isAsked) order.answer = ((await account.ask(event, options)).context as Account).journal;
      else await account.send(event, options);
      order.outcome = 'acknowledged';
    } catch (error) {
      const { name, message } = error as Error;
      if (name === 'Error' || name === 'EventSetAside') order.refusal = message;
      if (order.outcome === 'open' && bus === this.#bus) order.outcome = 'failed';
    }
  }
}
