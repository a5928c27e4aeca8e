/** The keys of the entries of indexes that were lately written or removed. It notes them only after somebody has taken a mark. */

/** Then it forgets all of them, and notes no more until the next mark. */
const CHARACTERS_MAX = 256 * 1024;

export class EntryChanges {
  #keys: string[] | undefined;
  /** The mark in front of `#keys`. */
  #first = 0;
  #characters = 0;

  /** For `since`. */
  mark(): number {
    this.#keys ??= [];
    return this.#first + this.#keys.length;
  }

  /** `ofRoom` is the prefix of the index and the room. */
  note(ofRoom: string, indexKey: string): void {
    if (this.#keys === undefined) return;
    this.#keys.push(ofRoom + indexKey);
    this.#characters += ofRoom.length + indexKey.length;
    if (this.#characters <= CHARACTERS_MAX) return;
    this.#first += this.#keys.length;
    this.#keys = undefined;
    this.#characters = 0;
  }

  /** The index keys that have changed in one index and room. Undefined if they are forgotten. */
  since(mark: number, ofRoom: string): string[] | undefined {
    if (mark < this.#first) return undefined;
    const keys = this.#keys!.slice(mark - this.#first);
    return keys.filter((it) => it.startsWith(ofRoom)).map((it) => it.slice(ofRoom.length));
  }
}
