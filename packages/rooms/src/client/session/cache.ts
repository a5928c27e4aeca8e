/** Stores the copies of rooms in the background. Copies that nobody uses stay until their space is needed. */
import { SUMMARY_KEY, headOf } from '../../queries/virtual-topic.ts';
import type { FencedStorage, Opened } from '../storage/fenced-storage.ts';
import { copyKeyOf, erase, recordsTableOf } from '../storage/format.ts';
import type { CopiedRecord, CopyHead, CopyName } from '../storage/format.ts';
import type { Stamp } from '../storage/row-set-format.ts';
import { Chore } from './chore.ts';
import type { ChoreHost } from './chore.ts';
import type { Outdated, RowSet } from './row-set.ts';
import { RowSets, baseOf } from './row-sets.ts';
import { DRAFT, FOLDING, StoredCopy } from './stored-copy.ts';
import type { StoredHead } from './stored-copy.ts';

/** What a copy costs besides its records. It limits the number of copies. */
const COPY_BYTES = 8 * 1024;

/** Of queries that nobody uses. Each costs a `check` after each connect. */
const SPARE_ANSWERS_MAX = 1000;

/** A session has fewer connections than this, so each later session has higher numbers for its own. */
const CONNECTIONS_PER_EPOCH = 2 ** 24;

const isFull = (error: unknown): boolean =>
  (error as Error | undefined)?.name === 'QuotaExceededError';

const isAnswer = (key: string): boolean => key.includes('?["');

const spaceOf = (head: StoredHead | undefined): number =>
  head ? COPY_BYTES + head.bytes + (head.draft?.bytes ?? 0) : 0;

/** A set of keys that tells when it loses any. */
class WatchedKeys extends Set<string> {
  readonly #onLoss: () => void;

  constructor(onLoss: () => void) {
    super();
    this.#onLoss = onLoss;
  }

  override delete(key: string): boolean {
    if (this.has(key)) this.#onLoss();
    return super.delete(key);
  }

  override clear(): void {
    if (this.size > 0) this.#onLoss();
    super.clear();
  }
}

export class Cache {
  /** By key. */
  readonly heads = new Map<string, StoredHead>();
  /** The copies that are not in use, the least recently used first. */
  readonly spare = new Set<string>();
  /** The copies for which a server has vouched since the last connect, and since the last change of a view. */
  readonly verified: Set<string> = new WatchedKeys(() => this.#tellWatchers());
  /** The open copies that may be from before a restore, which another copy of their row set has noticed. */
  readonly doubted = new Set<string>();
  readonly sets: RowSets;
  /**
   * They are called when a copy is dropped, doubted, released or no longer verified, because rows that were found in it may
   * have to go. The call comes in the middle of the change, so they must look at the cache later.
   */
  readonly watchers = new Set<() => void>();
  /** Gets each copy that has lost a row to a write of this device. */
  onLacking: (key: string) => void = () => {};
  /** Gets each copy whose use has ended. */
  onReleased: (key: string) => void = () => {};
  /** The copies that are in use or unsaved. */
  readonly #open = new Map<string, StoredCopy>();
  /** Each with its latest head, until the steps to that are planned. */
  readonly #unsaved = new Map<string, CopyHead | undefined>();
  readonly #dropped = new Set<string>();
  /** The copies that have given way while in use. They are not stored again during that use. */
  readonly #inMemory = new Set<string>();
  readonly #storage: FencedStorage;
  readonly #host: ChoreHost;
  readonly #saving: Chore;
  #budgetBytes: number;
  /** Without the row sets. */
  #bytes = 0;
  /** As in `Stamp`. */
  #connection: number;
  /** The first number of the present or the last connection. Each copy that the server resets gives it a further one. */
  #connectedAt = Infinity;

  constructor({ storage, copies, head: { epoch } }: Opened, host: ChoreHost, budgetBytes: number) {
    this.#storage = storage;
    this.#host = host;
    this.#budgetBytes = budgetBytes;
    this.#saving = new Chore(host, () => this.#save());
    this.#connection = epoch * CONNECTIONS_PER_EPOCH;
    this.sets = new RowSets(storage, (key) => {
      this.#dropped.add(key);
      this.#saving.request();
    });
    const drafts = new Map<string, StoredHead>();
    const stored = this.sets.open(copies);
    const usedAtMsOf = (key: string): number => stored.get(key)!.usedAtMs;
    const withDrafts: string[] = [];
    for (const key of [...stored.keys()].sort(
      (one, other) => usedAtMsOf(one) - usedAtMsOf(other),
    )) {
      let head: StoredHead = stored.get(key)!;
      if ((head.kind as string) === FOLDING) head = { ...head, kind: 'rows' };
      if (key.startsWith(DRAFT)) drafts.set(key.slice(DRAFT.length), head);
      else {
        this.#list(key, head);
        this.spare.add(key);
        if (head.draft) withDrafts.push(key);
      }
    }
    // An earlier version may have changed a copy or deleted a draft. Rows that were being folded are then torn.
    for (const key of withDrafts) {
      if (drafts.delete(key)) continue;
      const { draft, ...head } = this.heads.get(key)!;
      if (draft!.load) this.#list(key, head);
      else this.drop(key);
    }
    for (const [key, { draft }] of drafts) {
      if (draft) this.drop(key);
      this.#dropped.add(DRAFT + key);
      this.#saving.request();
    }
    if (this.sets.all().some((set) => set.hasWork || this.#apartFrom(set))) this.#saving.request();
  }

  get problem(): string | undefined {
    return this.#inMemory.size > 0
      ? 'it is full (QuotaExceededError), so open rooms are only in memory'
      : this.#saving.problem;
  }

  /** Protects a copy from eviction until `release`. */
  use(key: string): StoredCopy {
    const share = this.sets.shares.get(key);
    const copy =
      this.#open.get(key) ?? new StoredCopy(this.#storage, key, this.heads.get(key), share);
    this.#open.set(key, copy);
    if (share) share.holder.copy = copy;
    this.spare.delete(key);
    return copy;
  }

  release(key: string): void {
    if (this.doubted.has(key)) this.drop(key);
    if (this.heads.has(key)) this.spare.add(key);
    if (!this.#unsaved.has(key)) this.#unload(key);
    if (this.#inMemory.delete(key)) this.#host.onProblem();
    if (isAnswer(key))
      for (const old of [...this.spare].filter(isAnswer).slice(0, -SPARE_ANSWERS_MAX))
        this.drop(old);
    this.#evict();
    this.#tellWatchers();
    this.onReleased(key);
  }

  /** The offsets that servers name from now on may be those of other records than before. */
  renewStamps(isNewConnection = false): void {
    this.#connection++;
    if (isNewConnection) this.#connectedAt = this.#connection;
  }

  stampAt(offset: number, ownSequence: number): Stamp {
    return { connection: this.#connection, offset, ownSequence };
  }

  /** As in `CopyChange`. */
  heardOffsetOf({
    room,
    topic,
    position,
    live,
  }: CopyName & Pick<CopyHead, 'position' | 'live'>): number {
    const head = live && this.headOfAnswers({ room, topic });
    const one = head?.live?.connection ?? -1;
    const other = live?.connection ?? -1;
    const isSame = one === other || Math.min(one, other) >= this.#connectedAt;
    const headOffset = isSame ? head?.position?.offset : undefined;
    return Math.max(position?.offset ?? -1, live?.until ?? headOffset ?? -1);
  }

  /** Of the copy that tells how far all answers of this topic have come. */
  headOfAnswers({ room, topic }: Pick<CopyName, 'room' | 'topic'>): CopyHead | undefined {
    return this.heads.get(copyKeyOf({ kind: 'rows', room, topic: headOf(baseOf(topic)) }));
  }

  /** Undefined if no digest stands for the stored rows of a copy. */
  digestOf(key: string): number | undefined {
    const isMixed = this.sets.shares.get(key)?.holder.stored?.isMixed;
    return isMixed ? undefined : this.heads.get(key)?.digest;
  }

  /** The copy, if it has more than the storage. */
  unsavedCopy(key: string): StoredCopy | undefined {
    const copy = this.#unsaved.has(key) ? this.#open.get(key) : undefined;
    // A copy that was only opened has a new head, but the row set knows more about its rows.
    return copy?.mixed ? undefined : copy;
  }

  /** Reads the rows of a copy that is in no row set. With `keys`, the result may lack the others. */
  async readOwnRows(key: string, keys?: readonly string[]): Promise<CopiedRecord[]> {
    const head = this.heads.get(key);
    if (keys && !head?.draft) {
      const rows = await this.#storage.transact('read', (transaction) =>
        Promise.all(keys.map((it) => transaction.get(recordsTableOf(key), it))),
      );
      return rows.filter((it) => it !== undefined) as CopiedRecord[];
    }
    const copy = new StoredCopy(this.#storage, key, head);
    await copy.readRows();
    return copy.records.scan();
  }

  /** Resolves when the storage has answered the reads that are under way. A failure is theirs to report. */
  afterReads(): Promise<void> {
    return this.#storage.transact('read', () => {}).catch(() => {});
  }

  /**
   * As `RowSet.outdate`. `topic` names the copy that has found this out. If that belongs to a query, a copy of all rows that has
   * a table of its own moves into a set, because only there it can lack single rows.
   */
  outdate(room: string, topic: string, rows: readonly Outdated[], areOwn?: boolean): void {
    const needsSet =
      topic.includes('?') &&
      rows.some(([key]) => key !== SUMMARY_KEY) &&
      this.heads.has(copyKeyOf({ kind: 'rows', room, topic: baseOf(topic) }));
    const set = needsSet ? this.sets.ensure(room, topic) : this.sets.of(room, topic);
    set?.outdate(rows, areOwn);
    if (set?.hasWork) this.#saving.request();
  }

  /** Takes the changes of a copy of rows. Other copies must not keep earlier versions of the rows that it will not store. */
  committed(key: string, name: CopyName, records: readonly CopiedRecord[]): void {
    if (this.#inMemory.has(key)) return this.#outdateBy(name, records);
    // A row can enter a window and leave it again before the next step. A removal has the offset of its row.
    const copy = this.#open.get(key);
    const missed = records.filter((it) => !it.value && !copy?.hasPlanned(it));
    if (missed.length > 0)
      this.outdate(
        name.room,
        name.topic,
        missed.map((it) => [it.key!, it.offset - 1]),
      );
  }

  /** Follows each change of a copy that is in use. */
  save(latest: Omit<CopyHead, 'bytes'>): void {
    const key = copyKeyOf(latest);
    if (this.#inMemory.has(key)) return;
    const head = { bytes: this.heads.get(key)?.bytes ?? 0, ...latest };
    this.#list(key, head);
    this.#unsaved.set(key, head);
    this.#saving.request();
  }

  drop(key: string): void {
    const head = this.heads.get(key);
    if (head === undefined) return;
    this.#bytes -= spaceOf(head);
    this.heads.delete(key);
    this.#unsaved.delete(key);
    this.verified.delete(key);
    this.doubted.delete(key);
    this.sets.leave(head);
    this.#open.get(key)?.dropped();
    if (this.spare.delete(key)) this.#open.delete(key);
    this.#dropped.add(key).add(DRAFT + key);
    this.#tellWatchers();
    this.#saving.request();
  }

  dropSpareOf(room: string): void {
    for (const key of this.spare) if (this.heads.get(key)!.room === room) this.drop(key);
  }

  /**
   * The log of a topic has changed. The offsets of its earlier copies would outrank the present rows, so the spare ones
   * are dropped. An open one is doubted until it is live, and a live one hears of the change itself.
   */
  doubt(room: string, topic: string): void {
    const set = this.sets.of(room, topic);
    for (const [key, share] of this.sets.shares) {
      if (share.set !== set || share.holder.copy?.isLive()) continue;
      if (this.spare.has(key)) this.drop(key);
      else this.doubted.add(key);
    }
    this.#tellWatchers();
  }

  /**
   * The quota is full. For a write all spare copies go, or else those in use. For a copy the older spare ones go, or else
   * that copy. Returns whether anything goes.
   */
  makeSpace(forCopy?: string): boolean {
    this.#budgetBytes = Math.min(this.#budgetBytes, (this.#bytes + this.sets.bytes) / 2);
    this.#evict(forCopy ? this.#budgetBytes : -Infinity);
    if (this.#dropped.size === 0)
      for (const key of forCopy ? [forCopy] : this.heads.keys()) this.#giveUp(key);
    // The chore may be pausing after a failure.
    this.#erase().catch(() => {});
    return this.#dropped.size > 0;
  }

  close(): Promise<void> {
    return this.#saving.close();
  }

  #tellWatchers(): void {
    for (const watcher of this.watchers) watcher();
  }

  #giveUp(key: string): void {
    // A count takes no space, and may have a marker for the server.
    if (!this.heads.has(key) || this.heads.get(key)!.unread) return;
    const isInUse = !this.spare.has(key);
    this.#dropForSpace(key);
    if (isInUse) this.#inMemory.add(key);
    this.#host.onProblem();
  }

  #dropForSpace(key: string): void {
    const head = this.heads.get(key)!;
    const unsaved = head.kind === 'rows' ? this.unsavedCopy(key) : undefined;
    // The set may end with this copy, and would take the outdated rows along.
    this.drop(key);
    if (unsaved) this.#outdateBy(head, unsaved.records.scan());
  }

  /** A deletion has the offset of the row that it removes. A row that leaves a query need not have changed. */
  #outdateBy({ room, topic }: CopyName, records: readonly CopiedRecord[]): void {
    const known = topic.includes('?') ? records.filter(({ value }) => value) : records;
    this.outdate(
      room,
      topic,
      known.map(({ key, value, offset }) => [key!, value ? offset - 1 : offset]),
    );
  }

  /** The key of the copy of all rows of a set's topic, if that still has a table of its own and can move. */
  #apartFrom({ place }: RowSet): string | undefined {
    const key = copyKeyOf({ kind: 'rows', ...place });
    const head = this.heads.get(key);
    const isApart = head && !head.draft && !this.sets.shares.has(key) && !this.#unsaved.has(key);
    return isApart ? key : undefined;
  }

  /** Outside of the set, the copy would keep the versions that queries replace. */
  async #moveIntoSet(key: string): Promise<void> {
    const copy = this.#open.get(key) ?? new StoredCopy(this.#storage, key, this.heads.get(key));
    this.#open.set(key, copy);
    await copy.readRows().catch(() => this.drop(key));
    const head = this.heads.get(key);
    if (head === undefined || head.draft || this.#open.get(key) !== copy) return;
    copy.prepareMove(head);
    if (copy.mayJoinSet) this.#unsaved.set(key, head);
  }

  #unload(key: string): void {
    const holder = this.sets.shares.get(key)?.holder;
    if (holder) holder.copy = undefined;
    this.#open.delete(key);
  }

  #list(key: string, head: StoredHead): void {
    this.#bytes += spaceOf(head) - spaceOf(this.heads.get(key));
    this.heads.set(key, head);
  }

  #evict(bytesMax = this.#budgetBytes): void {
    for (const key of this.spare) {
      if (this.#bytes + this.sets.bytes <= bytesMax) return;
      this.#dropForSpace(key);
    }
  }

  /** Takes one step for each row set and each copy. */
  async #save(): Promise<void> {
    while (this.#dropped.size > 0) await this.#erase();
    for (const set of this.sets.all()) {
      if (this.#dropped.size > 0) return;
      const apart = this.#apartFrom(set);
      if (apart) await this.#moveIntoSet(apart);
      else if (set.hasWork && set.holders.size > 0) await this.#workOn(set);
    }
    for (const [key, head] of this.#unsaved) {
      const copy = this.#open.get(key)!;
      const { steps } = copy;
      this.#saving.request();
      if (head && steps.length === 0) {
        if (this.#awaitsAnswers(key)) continue;
        this.#unsaved.set(key, undefined);
        const joined = copy.mayJoinSet ? this.sets.join(head) : undefined;
        if (joined) joined.holder.copy = copy;
        this.#list(key, copy.plan(head, joined));
        this.#evict();
      }
      if (this.#dropped.size > 0) return;
      if (steps.length === 0) {
        this.#unsaved.delete(key);
        if (this.spare.has(key)) this.#unload(key);
        continue;
      }
      try {
        await steps[0]!();
      } catch (error) {
        if (isFull(error)) this.makeSpace(key);
        throw error;
      }
      steps.shift();
      if (this.sets.shares.has(key)) this.#evict();
    }
  }

  /** The stored head of a topic vouches for its other stored copies (`heardOffsetOf`), so a crash must not leave it ahead of them. */
  #awaitsAnswers(key: string): boolean {
    return (
      key.endsWith('?') &&
      [...this.#unsaved.keys()].some((it) => it !== key && (it + '?').startsWith(key))
    );
  }

  async #workOn(set: RowSet): Promise<void> {
    const isWaiting = [...this.#unsaved.keys()].some(
      (key) =>
        this.spare.has(key) &&
        this.sets.of(this.heads.get(key)!.room, this.heads.get(key)!.topic) === set,
    );
    this.#saving.request();
    try {
      for (const { stored } of await set.work(isWaiting))
        if (stored) this.onLacking(copyKeyOf(stored.state.head));
    } catch (error) {
      if (!isFull(error)) throw error;
      // Letting go of some rows changes others. Only the whole set can be deleted without any space.
      for (const [key, share] of this.sets.shares) if (share.set === set) this.#giveUp(key);
    }
    this.#evict();
  }

  /** Deletions go alone, so that they succeed when the storage is full. */
  async #erase(): Promise<void> {
    const keys = await this.#storage.transact('strict', (transaction) => {
      for (const key of this.#dropped) erase(transaction, key);
      return [...this.#dropped];
    });
    for (const key of keys) this.#dropped.delete(key);
  }
}
