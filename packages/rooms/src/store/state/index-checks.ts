/**
 * Compares the rows of a room with an index that an earlier start has made with the app's functions. A function can change
 * through a constant or a helper outside it, which its source does not show. Only to run it on each row finds that out.
 */
import type { Steps } from '../table/lists.ts';
import type { Shared, StoredIndex } from './layout.ts';
import type { Room } from './rooms.ts';

/** With more, the oldest result is forgotten, and that room is checked again when it is next read. */
const PASSED_MAX = 100_000;

const nameOf = (index: StoredIndex, room: Room): string => `${index.id} ${room.id}`;

export class IndexChecks {
  readonly #shared: Shared;
  readonly #running = new Set<string>();
  readonly #passed = new Set<string>();

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  /**
   * Begins the check unless it has passed or is running. `compare` throws at a difference. Its first step is done at once,
   * so a small room has passed when this returns.
   */
  hasPassed(index: StoredIndex, room: Room, compare: () => Steps): boolean {
    const name = nameOf(index, room);
    if (!this.#passed.has(name) && !this.#running.has(name))
      this.#shared.run(this.#check(name, compare())).catch(this.#shared.fail);
    return this.#passed.has(name);
  }

  isRunning(index: StoredIndex, room: Room): boolean {
    return this.#running.has(nameOf(index, room));
  }

  *#check(name: string, comparison: Steps): Steps {
    this.#running.add(name);
    yield* comparison;
    this.#running.delete(name);
    this.#passed.add(name);
    if (this.#passed.size > PASSED_MAX) this.#passed.delete(this.#passed.values().next().value!);
    this.#shared.onIndexChecked();
  }
}
