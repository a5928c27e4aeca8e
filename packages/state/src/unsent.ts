/**
 * Holds the pending changes of a web application that computes its state from a topic. A change is pending from the
 * moment the application makes it until the application reads it back from the topic. In the meantime, the pending
 * changes are applied on top of the computed state, oldest first.
 */
import type { Message } from '@odradek/client';

/** A change, and its local number. */
export type Numbered<K, V> = readonly [local: number, message: Message<K, V | null>];

interface Unsent<K, V> {
  readonly message: Message<K, V | null>;
  /** Where the broker has stored the record. */
  storedAt: { readonly partition: number; readonly offset: number } | undefined;
}

export class UnsentMessages<K, V> {
  /** By local number, which increases. */
  readonly #messages = new Map<number, Unsent<K, V>>();

  get size(): number {
    return this.#messages.size;
  }

  /** The messages in their order. */
  *values(): Generator<Message<K, V | null>, void, undefined> {
    for (const { message } of this.#messages.values()) yield message;
  }

  /** Returns false if the message is known already. */
  add(local: number, message: Message<K, V | null>): boolean {
    if (this.#messages.has(local)) return false;
    this.#messages.set(local, { message, storedAt: undefined });
    return true;
  }

  /** The broker has stored the record. The message stays until the followed topic contains this offset. */
  stored(local: number, partition: number, offset: number): void {
    const unsent = this.#messages.get(local);
    if (unsent !== undefined) unsent.storedAt = { partition, offset };
  }

  remove(local: number): Message<K, V | null> | undefined {
    const unsent = this.#messages.get(local);
    this.#messages.delete(local);
    return unsent?.message;
  }

  /** Removes the messages that the followed topic contains now. */
  removeStored(nextOffset: (partition: number) => number): readonly Numbered<K, V>[] {
    const removed: Numbered<K, V>[] = [];
    for (const [local, { message, storedAt }] of this.#messages) {
      // Records are sent in their order, so those behind this one are not in the topic either.
      if (storedAt === undefined) break;
      if (storedAt.offset >= nextOffset(storedAt.partition)) continue;
      this.#messages.delete(local);
      removed.push([local, message]);
    }
    return removed;
  }

  clear(): readonly Numbered<K, V>[] {
    const all = [...this.#messages].map(([local, { message }]) => [local, message] as const);
    this.#messages.clear();
    return all;
  }
}
