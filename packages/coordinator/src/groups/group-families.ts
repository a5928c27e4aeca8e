/** The families of one shard. A family manages all groups of one kind in one partition of __consumer_offsets. */
import type { ErrorCode } from '@odradek/protocol';
import type { GroupFamily } from './group-family.ts';
import type { GroupKind, PartitionServices } from './group-kind.ts';
import type { GroupKinds } from './group-kinds.ts';
import { GROUP_KINDS, kindOfKey, type GroupKindName } from './records/codec.ts';

export class GroupFamilies {
  readonly #kinds: GroupKinds;
  readonly #partition: PartitionServices;
  readonly #byKind = new Map<GroupKind, GroupFamily>();
  #all: readonly GroupFamily[] = [];
  /** The reading of the log has stopped at a record of this kind. */
  #awaited: { readonly name: GroupKindName; resume(): void } | undefined;

  constructor(kinds: GroupKinds, partition: PartitionServices) {
    this.#kinds = kinds;
    this.#partition = partition;
    for (const kind of kinds) this.add(kind);
  }

  /** The order does not depend on when the kinds were added. */
  get all(): readonly GroupFamily[] {
    return this.#all;
  }

  get awaitedKind(): GroupKindName | undefined {
    return this.#awaited?.name;
  }

  of<Family extends GroupFamily>(kind: GroupKind<Family>): Family | undefined {
    return this.#byKind.get(kind) as Family | undefined;
  }

  /** The new family is empty, because the shard has not read past any record of a kind that it lacks. */
  add(kind: GroupKind): void {
    const family = kind.createFamily(this.#partition);
    if (family !== undefined) {
      this.#byKind.set(kind, family);
      this.#all = [...this.#all, family].sort(
        (a, b) => GROUP_KINDS.indexOf(a.type) - GROUP_KINDS.indexOf(b.type),
      );
    }
    if (this.#awaited?.name === kind.name) this.#resume();
  }

  /** Undefined if the record with this key can be read now. Otherwise resolves when it can, or when the shard closes. */
  prepare(key: Uint8Array): Promise<void> | undefined {
    const name = kindOfKey(key);
    if (name === undefined || this.#kinds.has(name)) return undefined;
    return new Promise((resume) => {
      this.#awaited = { name, resume };
      this.#kinds.request(name);
    });
  }

  close(errorCode: ErrorCode): void {
    for (const family of this.#all) family.close(errorCode);
    this.#resume();
  }

  #resume(): void {
    this.#awaited?.resume();
    this.#awaited = undefined;
  }
}
