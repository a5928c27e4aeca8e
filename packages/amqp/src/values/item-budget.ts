/** Counts the items that are decoded for one frame or message. An item needs much more memory than its encoding. */
import { malformed } from '../errors.ts';
import { ITEMS_MAX, ITEMS_WITHOUT_BYTES_MAX, ITEM_BYTES, STORED_ITEMS_MAX } from '../limits.ts';

export class ItemBudget {
  readonly #countMax: number;
  #count = 0;
  #storedExtras = 0;

  /** For bytes that a client has sent. */
  static forInput({ length }: Uint8Array): ItemBudget {
    return new ItemBudget(Math.min(ITEMS_MAX, length + ITEMS_WITHOUT_BYTES_MAX));
  }

  /** For all values of one record. */
  static forStored(): ItemBudget {
    return new ItemBudget(STORED_ITEMS_MAX);
  }

  private constructor(countMax: number) {
    this.#countMax = countMax;
  }

  get memoryBytes(): number {
    return (this.#count + this.#storedExtras) * ITEM_BYTES;
  }

  /** Call this before the items are decoded. Throws AmqpError if there are too many. */
  take(count: number): void {
    if (this.#count + count > this.#countMax)
      throw malformed(`there are more than ${this.#countMax} items`);
    this.#count += count;
  }

  /**
   * For the parts of a value that are no items, but cost as much, such as a descriptor. Version 0.1.0 did not count
   * them, so they never refuse a stored value.
   */
  takeExtra(count: number): void {
    if (this.#countMax === STORED_ITEMS_MAX) this.#storedExtras += count;
    else this.take(count);
  }
}
