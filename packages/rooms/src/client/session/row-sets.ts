/** The row sets of a storage, and the place of each copy in them. */
import { hasRows } from '../../queries/virtual-topic.ts';
import type { FencedStorage } from '../storage/fenced-storage.ts';
import { copyKeyOf, type CopyHead, type CopyName } from '../storage/format.ts';
import { HOLDER, ROW_SET, type HolderHead, type RowSetHead } from '../storage/row-set-format.ts';
import { RowSet, keyOfRowSet } from './row-set.ts';
import { FOLDING, type Share } from './stored-copy.ts';

export const baseOf = (topic: string): string => topic.split('?', 1)[0]!;

export class RowSets {
  /** By the key of the copy. */
  readonly shares = new Map<string, Share>();
  /** By their own keys. */
  readonly #sets = new Map<string, RowSet>();
  readonly #storage: FencedStorage;
  readonly #erase: (key: string) => void;

  /** `erase` deletes a head and its table soon, before any further step. */
  constructor(storage: FencedStorage, erase: (key: string) => void) {
    this.#storage = storage;
    this.#erase = erase;
  }

  /** Takes all heads of the storage. Returns those of the copies by key, with the holders in the form of the others. */
  open(stored: readonly CopyHead[]): Map<string, CopyHead> {
    const copies = new Map<string, CopyHead>();
    const holders = new Map<string, HolderHead[]>();
    const sets = new Map<string, RowSetHead>();
    for (const head of stored as readonly (CopyHead | RowSetHead | HolderHead)[]) {
      const key = keyOfRowSet(head.room, head.topic);
      if (head.kind !== ROW_SET && !head.kind.startsWith(HOLDER)) {
        copies.set(keyOf(head as CopyHead), head as CopyHead);
        continue;
      }
      if (!holders.has(key)) holders.set(key, []);
      if (head.kind === ROW_SET) sets.set(key, head as RowSetHead);
      else holders.get(key)!.push(head as HolderHead);
    }
    for (const [key, heads] of holders) {
      const { room, topic, bytes } = sets.get(key) ?? heads[0]!;
      const set = new RowSet(this.#storage, room, topic, bytes);
      const isWhole = sets.get(key)?.holders === heads.length;
      this.#sets.set(key, set);
      for (const head of heads.sort((one, other) => other.id - one.id)) {
        const holder = set.add(head.state.head.topic, head);
        const copyKey = keyOf(head.state.head);
        // A copy with a table of its own is the later one: an earlier version has stored it meanwhile.
        if (head.isVoid || !isWhole || copies.has(copyKey)) set.releasing.set(holder, undefined);
        else {
          copies.set(copyKey, head.state.head);
          this.shares.set(copyKey, { set, holder });
        }
      }
      this.#eraseIfUnused(set);
    }
    return copies;
  }

  all(): RowSet[] {
    return [...this.#sets.values()];
  }

  /** Of all stored rows, without those that may be about to go. */
  get bytes(): number {
    let bytes = 0;
    for (const set of this.#sets.values()) {
      bytes += set.bytes;
      for (const { stored } of set.releasing.keys()) bytes -= stored?.state.rowBytes ?? 0;
    }
    return bytes;
  }

  /** `topic` may name a query. */
  of(room: string, topic: string): RowSet | undefined {
    return this.#sets.get(keyOfRowSet(room, baseOf(topic)));
  }

  /** As `of`, but it makes the set if there is none. Such a set is stored with its first holder. */
  ensure(room: string, topic: string): RowSet {
    const set = this.of(room, topic) ?? new RowSet(this.#storage, room, baseOf(topic));
    this.#sets.set(set.key, set);
    return set;
  }

  /** Undefined for a copy that is better off alone: one without rows, or all rows of a topic that has no set. */
  join(name: CopyName): Share | undefined {
    const { kind, room, topic } = name;
    const known = this.of(room, topic);
    if (kind !== 'rows' || !(topic.includes('?') ? hasRows(topic) : known)) return undefined;
    const set = this.ensure(room, topic);
    const share = { set, holder: set.add(topic) };
    this.shares.set(copyKeyOf(name), share);
    return share;
  }

  leave(name: CopyName): void {
    const key = copyKeyOf(name);
    const share = this.shares.get(key);
    // The set may have been waiting for this copy of all rows.
    const awaiting = this.#sets.get(keyOfRowSet(name.room, name.topic));
    if (awaiting?.holders.size === 0) this.#eraseIfUnused(awaiting);
    if (share === undefined) return;
    const { set, holder } = share;
    this.shares.delete(key);
    holder.copy = undefined;
    set.releasing.set(holder, undefined);
    this.#eraseIfUnused(set);
  }

  /** That needs no reads and no free space. */
  #eraseIfUnused(set: RowSet): void {
    if (set.releasing.size < set.holders.size) return;
    this.#sets.delete(set.key);
    for (const { key } of [set, ...set.holders.values()]) this.#erase(key);
  }
}

const keyOf = (head: CopyHead): string =>
  copyKeyOf((head.kind as string) === FOLDING ? { ...head, kind: 'rows' } : head);
