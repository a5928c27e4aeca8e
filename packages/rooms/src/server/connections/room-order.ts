/**
 * Keeps a page's writes to one room in order across topics. A lane does that within a topic. So a write goes to its lane
 * when all earlier writes to the room's other topics are answered.
 */
interface Entry {
  readonly room: string;
  readonly topic: string;
}

interface RoomLine<E> {
  /** Of those who have their turn. */
  topic: string;
  turnCount: number;
  readonly waiting: Set<E>;
}

export class RoomOrder<E extends Entry> {
  readonly #rooms = new Map<string, RoomLine<E>>();

  constructor(entries: Iterable<E>) {
    for (const entry of entries) this.add(entry);
  }

  add(entry: E): void {
    const { room, topic } = entry;
    const line = this.#rooms.get(room) ?? { topic, turnCount: 0, waiting: new Set<E>() };
    this.#rooms.set(room, line);
    if (line.topic === topic && line.waiting.size === 0) line.turnCount++;
    else line.waiting.add(entry);
  }

  isWaiting(entry: E): boolean {
    return this.#rooms.get(entry.room)!.waiting.has(entry);
  }

  /** Returns those who get their turn by this, in their order. */
  remove(entry: E): E[] {
    const line = this.#rooms.get(entry.room)!;
    if (!line.waiting.delete(entry)) line.turnCount--;
    const next: E[] = [];
    for (const each of line.waiting) {
      if (line.turnCount > 0 && each.topic !== line.topic) break;
      line.topic = each.topic;
      line.turnCount++;
      line.waiting.delete(each);
      next.push(each);
    }
    if (line.turnCount === 0) this.#rooms.delete(entry.room);
    return next;
  }
}
