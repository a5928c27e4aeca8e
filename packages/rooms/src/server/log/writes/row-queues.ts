import { SmallMap } from '../../small-map.ts';

/** A row's key, or undefined for all rows of the room. */
export type Claim = string | null | undefined;

interface RowQueue<Waiter> {
  holder: Waiter;
  /** In their order. It is never empty, and most rows have none. */
  others: Set<Waiter> | undefined;
}

interface RoomQueues<Waiter> {
  readonly rows: SmallMap<string | null, RowQueue<Waiter>>;
  /** Begins with a waiter for the whole room. Whoever comes later stands behind it. */
  line: Map<Waiter, Claim> | undefined;
}

/**
 * Lets the writes to one row decide in turn, so that none is outdated again and again by faster ones. A mutation does not
 * know its rows beforehand, so it waits for the turn of the whole room.
 */
export class RowQueues<Waiter> {
  /** Whether nobody has a turn, as nearly always in a topic of events. */
  isEmpty = true;
  readonly #rooms = new SmallMap<string, RoomQueues<Waiter>>();
  readonly #watched = new Set<string>();
  readonly #onTurn: (waiter: Waiter) => void;

  /** `onTurn` gets those who have had to wait. */
  constructor(onTurn: (waiter: Waiter) => void) {
    this.#onTurn = onTurn;
  }

  /** Joins the queue if the waiter is not in it. Returns whether it is its turn. */
  enter(room: string, claim: Claim, waiter: Waiter): boolean {
    this.isEmpty = false;
    let queues = this.#rooms.get(room);
    if (queues === undefined)
      this.#rooms.set(room, (queues = { rows: new SmallMap(), line: undefined }));
    if (claim !== undefined && (queues.line === undefined || isIn(queues.rows.get(claim), waiter)))
      return joinRow(queues, claim, waiter);
    (queues.line ??= new Map()).set(waiter, claim);
    return this.holder(room, undefined) === waiter;
  }

  /** Who has the turn for a row, or for its whole room. */
  holder(room: string, claim: Claim): Waiter | undefined {
    const queues = this.#rooms.get(room);
    if (queues === undefined) return undefined;
    if (queues.rows.size === 0) return queues.line?.keys().next().value;
    return claim === undefined ? undefined : queues.rows.get(claim)?.holder;
  }

  leave(room: string, claim: Claim, waiter: Waiter): void {
    const queues = this.#rooms.get(room);
    if (queues === undefined) return;
    const hadTurn = this.holder(room, claim) === waiter;
    const row = claim === undefined ? undefined : queues.rows.get(claim);
    if (isIn(row, waiter)) leaveRow(queues, claim as string | null, row!, waiter);
    else if (queues.line?.delete(waiter)) this.#advanceLine(queues);
    if (queues.rows.size === 0 && queues.line === undefined) this.#rooms.delete(room);
    this.isEmpty = this.#rooms.size === 0;
    const next = hadTurn ? this.holder(room, claim) : undefined;
    if (next !== undefined) this.#onTurn(next);
  }

  /**
   * Returns a function that tells who has a turn for which others wait. The watch ends when that finds nobody. Undefined
   * if the room is watched already.
   */
  watch(room: string): (() => Waiter[]) | undefined {
    if (this.#watched.has(room)) return undefined;
    this.#watched.add(room);
    return () => {
      const blockers = this.#blockers(room);
      if (blockers.length === 0) this.#watched.delete(room);
      return blockers;
    };
  }

  #blockers(room: string): Waiter[] {
    const queues = this.#rooms.get(room);
    if (queues === undefined) return [];
    const { rows, line } = queues;
    if (rows.size === 0) return line!.size > 1 ? [this.holder(room, undefined)!] : [];
    const wanted = rows
      .values()
      .filter((queue) => line !== undefined || queue.others !== undefined);
    return wanted.map((queue) => queue.holder);
  }

  #advanceLine(queues: RoomQueues<Waiter>): void {
    const line = queues.line!;
    for (const [waiter, claim] of line) {
      if (claim === undefined) return;
      line.delete(waiter);
      if (joinRow(queues, claim, waiter)) this.#onTurn(waiter);
    }
    queues.line = undefined;
  }
}

function joinRow<Waiter>(
  { rows }: RoomQueues<Waiter>,
  key: string | null,
  waiter: Waiter,
): boolean {
  const queue = rows.get(key);
  if (queue === undefined) rows.set(key, { holder: waiter, others: undefined });
  else if (queue.holder !== waiter) (queue.others ??= new Set()).add(waiter);
  return queue === undefined || queue.holder === waiter;
}

const isIn = <Waiter>(queue: RowQueue<Waiter> | undefined, waiter: Waiter): boolean =>
  queue !== undefined && (queue.holder === waiter || queue.others?.has(waiter) === true);

function leaveRow<Waiter>(
  { rows }: RoomQueues<Waiter>,
  key: string | null,
  queue: RowQueue<Waiter>,
  waiter: Waiter,
): void {
  const { others } = queue;
  if (others === undefined) return rows.delete(key);
  if (queue.holder === waiter) {
    queue.holder = others.values().next().value!;
    others.delete(queue.holder);
  } else others.delete(waiter);
  if (others.size === 0) queue.others = undefined;
}
