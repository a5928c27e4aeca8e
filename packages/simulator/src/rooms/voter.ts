/** The mutations of the simulation of rooms, and what one device does with them. Nobody loses the right to their room. */
import { topic, type Topic } from '@odradek/client';
import { mutation, type Mutation } from '@odradek/rooms';
import type { Room, Rows } from '@odradek/rooms/client';
import type { SeededRandom } from '../seeded-random.ts';

export const BOARD = 'board';
const TOTAL = 'total';
const CARDS = ['a', 'b', 'c'];

export const tickets: Topic<string, { n: number } | null> = topic<string, { n: number }>(
  'tickets',
  { keep: 'latest' },
);

/** Gives the next number to a call. A call that takes effect twice leaves a gap. */
const draw: Mutation<unknown, number> = mutation('draw', {
  topic: tickets,
  args: 'json',
  async run(tx, id) {
    const n = ((await tx.get(TOTAL))?.n ?? 0) + 1;
    await tx.set(TOTAL, { n });
    await tx.set(id as string, { n });
    return n;
  },
});

const swap: Mutation<unknown, void> = mutation('swap', {
  topic: tickets,
  args: 'json',
  async run(tx, keys) {
    const [one, other] = keys as [string, string];
    const valueOf = async (key: string) => (await tx.get(key)) ?? { n: CARDS.indexOf(key) };
    const [first, second] = [await valueOf(one), await valueOf(other)];
    await tx.set(one, second);
    await tx.set(other, first);
  },
});

export const MUTATIONS: readonly Mutation[] = [draw, swap];

export type Tickets = ReadonlyMap<string, number>;

export const ticketsIn = (rows: Rows<{ n: number }>): Tickets =>
  new Map(Array.from(rows.getSnapshot().rows, ([key, { value }]) => [key, value.n]));

/** What no copy may ever show. */
export function problemOfTickets(all: Tickets): string | undefined {
  if (new Set(CARDS.map((key, at) => all.get(key) ?? at)).size < CARDS.length) return 'half a swap';
  const drawn = [...all].flatMap(([key, n]) => (key.includes('#') ? n : []));
  const total = all.get(TOTAL) ?? 0;
  if (drawn.length === total && new Set(drawn).size === total) return undefined;
  return `the total ${total} with the numbers ${drawn.join()}`;
}

export class Voter {
  /** The calls that the outbox has stored, with the number that the server has returned, if that was heard. */
  readonly drawn: Map<string, number | undefined> = new Map();
  readonly #machine: string;
  readonly #random: SeededRandom;
  readonly #violate: (problem: string) => void;
  #count = 0;

  constructor(machine: string, random: SeededRandom, violate: (problem: string) => void) {
    this.#machine = machine;
    this.#random = random;
    this.#violate = (problem) => violate(`${machine}: ${problem}`);
  }

  /** For each run of the device. */
  watch(room: Room): void {
    const rows = room.rows(tickets);
    let before = 0;
    rows.subscribe(() => {
      const all = ticketsIn(rows);
      const total = all.get(TOTAL) ?? 0;
      const problem =
        total < before ? `a step back from ${before} to ${total}` : problemOfTickets(all);
      if (problem !== undefined) this.#violate(`the board shows ${problem}`);
      before = total;
    });
  }

  async call(room: Room): Promise<void> {
    const random = this.#random;
    const one = random.pick(CARDS);
    if (random.happens(0.5))
      return void (await room.mutate(swap, [one, random.pick(CARDS.filter((it) => it !== one))]));
    const id = `${this.#machine}#${++this.#count}`;
    const call = await room.mutate(draw, id);
    this.drawn.set(id, undefined);
    void call
      .settled()
      .then((outcome) => outcome.state === 'sent' && this.drawn.set(id, outcome.value));
  }

  /** `stored` are the rows that the servers have in the end. */
  check(stored: Tickets): void {
    for (const [id, n] of this.drawn)
      if (!stored.has(id) || stored.get(id) !== (n ?? stored.get(id)))
        this.#violate(`${id} has returned ${n}, and the log has ${stored.get(id)}`);
  }
}
