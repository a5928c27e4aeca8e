import { listen, notify, subscribeOf } from '@odradek/ports';
import type { Clock, Subscribe, TimerHandle } from '@odradek/ports';
import type { PublicUser, RefusedWrite, Room, Rows, Store } from '@odradek/rooms';
import type { Awareness } from 'y-protocols/awareness';
import * as Y from 'yjs';
import { EditSender } from './edit-sender.ts';
import { Entries, applyEntries, type Changes } from './entries.ts';
import { DocumentError } from './errors.ts';
import { CLAIMS, FORMAT, HEAD, isOfRepair } from './format.ts';
import { GapWatch, hasGaps } from './gaps.ts';
import { LateEdits } from './late-edits.ts';
import { Merger, type MergerParts } from './merger.ts';
import { RefusedEdits, hasText } from './refused-edits.ts';
import { RoomAwareness } from './room-awareness.ts';
import { RowWriter } from './row-writer.ts';
import { SpareCopy } from './spare-copy.ts';
import { StorageWatch } from './storage-watch.ts';
import type { Fields, YjsTopic } from './topic.ts';

/** A merge removes entries in many writes. One comparison follows them all. */
const COMPARE_AFTER_MS = 1000;

const deletion = (): DocumentError =>
  new DocumentError('Deleted', 'the document was deleted on the server');

interface Host {
  readonly clock: Clock;
  report(error: unknown): void;
}

export interface DocumentSnapshot {
  /**
   * Whether the document has what the server has, or the server cannot be reached. What this browser has stored is in
   * the document before that.
   */
  readonly isReady: boolean;
  /** Whether changes of this provider wait for the server. */
  readonly hasUnsent: boolean;
  /**
   * Whether the document is ready, but cannot show some changes, because it lacks earlier ones on which they depend. If
   * that lasts for a minute online, `onError` gets the `DocumentError` 'UpdatesMissing'.
   */
  readonly hasGaps: boolean;
  /** Why the document cannot be read, or why changes do not reach the others. */
  readonly error: Error | undefined;
}

/**
 * Keeps a Yjs document in a room: it gets the changes of everybody, and its own are written, also offline.
 *
 * @throws RangeError when the topic is not a result of `yjsTopic`
 */
export class RoomProvider implements Store<DocumentSnapshot> {
  /** @internal Keeps Vue from wrapping this in a proxy, which would lack the private fields. */
  readonly __v_skip = true;
  readonly doc: Y.Doc;
  /** For editors. Others see it if the room's rules allow `presence`. */
  readonly awareness: Awareness;
  readonly #room: Room;
  readonly #host: Host;
  readonly #rows: Rows<Fields>;
  readonly #entries = new Entries();
  readonly #late: LateEdits;
  readonly #writer: RowWriter;
  readonly #sender: EditSender;
  readonly #refused = new RefusedEdits();
  /** Refused only because their row was full, as after a restore. Each field is moved to another row once. */
  readonly #crowdedOut = new RefusedEdits();
  readonly #movedNames = new Set<string>();
  readonly #presence: RoomAwareness;
  readonly #gaps: GapWatch;
  readonly #storage: StorageWatch;
  readonly #copy: SpareCopy;
  readonly #listeners = new Set<() => void>();
  readonly #unsubscribe: readonly (() => void)[];
  /** Exists after an accepted write, so that readers never write. */
  #merger: Merger | undefined;
  /** The head, as the server has had it. */
  #head: { readonly names: readonly string[]; readonly offset: number } | undefined;
  #comparison: TimerHandle | undefined;
  /** Why some changes have not reached the room. */
  #failure: Error | undefined;
  #isReady = false;
  #isEnded = false;
  /** Whether the document has changes that the sender has not got. */
  #isAhead = false;
  /** Whether the room may lack something of the document, which is known only when the rows are ready. */
  #isDoubted: boolean;
  /** Whether all rows have to be read: at the start, and after an error. */
  #isBehind = true;
  /** Whether this browser was seen to write the document. Otherwise its user may only be allowed to read. */
  #isWriter = false;
  /**
   * While all of the document has come from the room, what the room lacks is written as a repair, which the user may not be
   * allowed to do. After a refusal, it is tried again with the next connection.
   */
  #repairs: 'allowed' | 'refused' | 'off';
  #snapshot: DocumentSnapshot = {
    isReady: false,
    hasUnsent: false,
    hasGaps: false,
    error: undefined,
  };

  constructor(room: Room, topic: YjsTopic, doc: Y.Doc = new Y.Doc()) {
    if (topic?.hasSets !== true) throw new RangeError('the topic must be a result of yjsTopic()');
    [this.doc, this.#room, this.#rows] = [doc, room, room.rows(topic)];
    this.#host = (room as Room & { readonly host: Host }).host;
    this.#isDoubted = doc.store.clients.size > 0;
    this.#repairs = this.#isDoubted ? 'off' : 'allowed';
    // The id of `doc` would do for one provider only.
    const random = new Y.Doc().clientID;
    this.#late = new LateEdits(this.#rows);
    this.#writer = new RowWriter(room, topic, random);
    const storage = new StorageWatch(room, topic);
    this.#storage = storage;
    const title = `the document ${topic.name} of the room ${room.name}`;
    const onNotKept = (cause: string): void => {
      const reason = `this browser's storage was cleared, and has got no new copy of ${title}: ${cause}. Edits go on, but a restore of the server may lose earlier text`;
      this.#host.report(new DocumentError('CopyNotKept', reason));
    };
    this.#copy = new SpareCopy({ ...this.#parts, doc, storage, random, onNotKept });
    this.#sender = new EditSender(this.#writer, this.#host.clock, {
      onAccepted: () => this.#accepted(),
      onFailed: (error) => this.#writeFailed(error),
    });
    this.#presence = new RoomAwareness(doc, room.presence, `yjs:${topic.name}`);
    this.awareness = this.#presence.awareness;
    this.#gaps = new GapWatch(doc, this.#host.clock, () => {
      const reason = `${title} cannot show some changes, because earlier ones are missing: a restore has lost them, or the server has refused or deleted them`;
      this.#host.report(new DocumentError('UpdatesMissing', reason));
    });
    const onUpdate = doc.on('update', (update, origin, _, { local }) =>
      this.#edited(update, origin, local),
    );
    const onDestroy = doc.on('destroy', () => void this.destroy());
    const onHide = (): void => this.#writeAll();
    const hiding = ['visibilitychange', 'pagehide'];
    for (const event of hiding) globalThis.addEventListener?.(event, onHide);
    this.#unsubscribe = [
      this.#rows.onChange((keys) => this.#read(keys)),
      room.onRefused((write) => (write.topic === topic.name ? this.#keep(write) : undefined)),
      room.subscribe(() => this.#checkWaits()),
      storage.start({
        onCleared: () => this.#copy.storageCleared(),
        onDropped: (hadRefused) => this.#storeLostChanges(hadRefused),
      }),
      () => doc.off('update', onUpdate),
      () => doc.off('destroy', onDestroy),
      ...hiding.map((event) => () => globalThis.removeEventListener?.(event, onHide)),
    ];
    this.#read([]);
  }

  readonly getSnapshot = (): DocumentSnapshot => this.#snapshot;

  readonly subscribe: Subscribe<DocumentSnapshot> = subscribeOf(this.getSnapshot, (listener) =>
    listen(this.#listeners, listener),
  );

  /** Waits for `isReady`. Rejects with the snapshot's `error`. */
  ready(): Promise<void> {
    return this.#until(({ isReady }) => isReady);
  }

  /** Waits until the server has all changes of this provider. Rejects with the snapshot's `error`. */
  flush(): Promise<void> {
    this.#sender.write();
    return this.#until(({ isReady, hasUnsent }) => isReady && !hasUnsent);
  }

  /** After a refused or failed write, writes the refused changes and all else that the room lacks. */
  resume(): void {
    if (this.#isEnded) return;
    this.#failure = undefined;
    if (this.#repairs === 'refused') this.#repairs = 'allowed';
    if (this.#refused.isEmpty) return this.#compare();
    this.#copy.resumed();
    this.#writeAgain(this.#refused);
    this.#copyIfDue();
    this.#changed();
    void this.#compareStored();
  }

  /**
   * Deletes the changes that the server has refused, for good, and destroys the provider. The document still has them, so
   * go on with a new one.
   */
  async discard(): Promise<void> {
    this.#sender.dropHeld();
    this.#end(new DocumentError('Destroyed', 'the provider is destroyed'));
    await this.#sender.stored;
    await this.#refused.discard();
  }

  /** The user, verified by the server, behind a client id of `awareness`. */
  userOf(clientId: number): PublicUser | undefined {
    return this.#presence.others.get(clientId)?.user;
  }

  /** Resolves when all changes are in the outbox. The document stays usable. */
  async destroy(): Promise<void> {
    if (!this.#isEnded) this.#writeAll();
    this.#end(new DocumentError('Destroyed', 'the provider is destroyed'));
    await Promise.all([this.#sender.stored, this.#copy.stored]);
  }

  /** Later edits are stored, and depend on the one that was not. So it is tried again with them, and when the page is hidden. */
  get #hasStorageFailed(): boolean {
    return (this.#failure as DocumentError | undefined)?.errorName === 'StorageFailed';
  }

  get #isReader(): boolean {
    return !this.#isWriter && this.#repairs !== 'off';
  }

  get #parts(): Omit<MergerParts, 'onFailed'> {
    const { clock } = this.#host;
    return { rows: this.#rows, entries: this.#entries, writer: this.#writer, clock };
  }

  /** If the refused changes had left the outbox before it was cleared, another tab may have discarded them. */
  #storeLostChanges(hadRefused: boolean): void {
    if (this.#isWriter && (hadRefused || this.#refused.isEmpty)) this.resume();
  }

  #writeAgain(edits: RefusedEdits): void {
    const copiedMs = this.#storage.refusedCopyMs();
    this.#sender.watch(edits.writeAgain(this.#writer, copiedMs, (it) => this.#copy.unstored(it)));
  }

  #send(update: Uint8Array): void {
    this.#isWriter = true;
    this.#sender.add(update);
    this.#copyIfDue();
  }

  /** The changes go first, so that the copy cannot take their space. */
  #copyIfDue(): void {
    if (!this.#copy.isDue || this.#failure !== undefined) return;
    this.#sender.write();
    this.#copy.write();
  }

  #edited(update: Uint8Array, origin: unknown, isLocal: boolean): void {
    if (origin === this) return;
    // The change may depend on text that the room still lacks.
    if (this.#repairs === 'refused') this.#compareLater();
    this.#repairs = 'off';
    // What another provider loads at the start is mostly in the room. What a person types is stored at once.
    if (this.#isReady || isLocal) this.#send(update);
    else this.#isAhead = true;
    this.#isAhead ||= !this.#isReady && this.#isDoubted;
    if (this.#hasStorageFailed && this.#comparison === undefined) this.#compareLater();
    this.#changed();
  }

  /** The page or the provider may end, so nothing can wait for the rows. */
  #writeAll(): void {
    if (this.#hasStorageFailed) this.#failure = undefined;
    if (!this.#isReady && this.#isAhead && this.#failure === undefined) {
      this.#send(Y.encodeStateAsUpdate(this.doc));
      this.#isAhead = this.#isDoubted = false;
    } else if (this.#isReady && (this.#isAhead || this.#comparison !== undefined)) this.#compare();
    this.#sender.write();
  }

  #read(keys: readonly string[]): void {
    const { isReady, error } = this.#rows.getLoading();
    if (this.#room.getSnapshot().state === 'left') return void this.destroy();
    if (error !== undefined) {
      this.#isBehind = true;
      this.#isDoubted ||= this.doc.store.clients.size > 0;
      return this.#changed();
    }
    const all = this.#isBehind ? this.#rows.getSnapshot().rows.keys() : [];
    const changed = new Set([...keys, ...all]);
    this.#copy.noteRows(changed);
    const ofHead = this.#problemOfHead();
    const problem = this.#copy.isOfDeleted ? deletion() : ofHead;
    if (problem !== undefined) {
      this.#sender.dropHeld();
      if (problem.errorName === 'Deleted') this.#copy.withdraw();
      // A copy can also stop the provider of a new document, whose changes must stay.
      if (ofHead?.errorName === 'Deleted')
        this.#writer.removePieces(this.#late.orphans()).catch(() => {});
      return this.#end(problem);
    }
    this.#late.noteRows(changed);
    const changes: Changes = { added: [], problems: [], hasRemoved: false };
    for (const key of changed)
      if (key !== HEAD && key !== CLAIMS)
        this.#entries.setRow(key, this.#rows.get(key)?.value, changes);
    this.#isWriter ||= [...changed].some((key) => this.#isPendingChange(key));
    for (const reason of changes.problems)
      this.#host.report(new DocumentError('InvalidUpdate', reason));
    const isFirst = isReady && (!this.#isReady || this.#isBehind);
    [this.#isReady, this.#isBehind] = [this.#isReady || isReady, false];
    applyEntries(this.doc, changes.added, this);
    this.#copy.noteEntries(changes.added);
    if (isFirst && (this.#isDoubted || this.#isAhead)) void this.#compareStored();
    else if (changes.hasRemoved && this.#isReady) this.#compareLater();
    else this.#isDoubted ||= changes.hasRemoved;
    // `flush` waits for the comparison.
    this.#isAhead ||= isFirst && this.#isDoubted;
    this.#moveCrowdedOut();
    this.#merger?.check();
    this.#changed();
  }

  /** A reader also writes repairs, and the head in front of them. */
  #isPendingChange(key: string): boolean {
    if (key === HEAD || !this.#rows.isPending(key)) return false;
    return !Object.keys(this.#rows.get(key)?.value ?? {}).some(isOfRepair);
  }

  #problemOfHead(): DocumentError | undefined {
    const row = this.#rows.get(HEAD);
    const names = Object.keys(row?.value ?? {});
    if (names.some((name) => !name.startsWith(FORMAT)))
      return new DocumentError(
        'UnknownFormat',
        'a newer version of Odradek has written the document',
      );
    const known = this.#head;
    // A head is also missing after a restore, or in a copy that begins anew.
    if (known && !known.names.some((name) => names.includes(name)))
      if (this.#rows.deletedAt() > known.offset) return deletion();
    if (row !== undefined && !this.#rows.isPending(HEAD))
      this.#head = { names, offset: row.offset };
    return undefined;
  }

  #compareLater(): void {
    const { clock } = this.#host;
    if (this.#comparison !== undefined) clock.clearTimeout(this.#comparison);
    this.#comparison = clock.setTimeout(() => {
      this.#comparison = undefined;
      if (this.#hasStorageFailed) this.#failure = undefined;
      void this.#compareStored();
    }, COMPARE_AFTER_MS);
  }

  async #compareStored(): Promise<void> {
    for (let stored; stored !== this.#sender.stored;) await (stored = this.#sender.stored);
    this.#compare();
  }

  /** Writes what the room lacks: content from before the provider, or what a restored server has lost. */
  #compare(): void {
    if (
      this.#isReady &&
      this.#failure === undefined &&
      this.#rows.getLoading().error === undefined
    ) {
      const known = this.#entries.toDoc();
      for (const update of this.#sender.held) Y.applyUpdate(known, update);
      this.#isAhead = this.#isDoubted = false;
      if (!Y.equalSnapshots(Y.snapshot(known), Y.snapshot(this.doc)))
        this.#sendMissing(Y.encodeStateAsUpdate(this.doc, Y.encodeStateVector(known)));
    }
    this.#changed();
  }

  #sendMissing(update: Uint8Array): void {
    if (!this.#isReader) this.#send(update);
    else if (this.#repairs === 'allowed')
      this.#sender.watch(this.#writer.addRepair(update), (error) => this.#repairFailed(error));
  }

  /** Unless the user lacks the right, the text is written again as a change, whose failure is reported. */
  #repairFailed(error: unknown): void {
    if (this.#isEnded) return;
    const lacksRight = error instanceof DocumentError && error.errorName === 'NotAllowed';
    this.#repairs = lacksRight && this.#isReader ? 'refused' : 'off';
    if (this.#repairs === 'off') this.#compareLater();
    this.#changed();
  }

  #accepted(): void {
    this.#isWriter = true;
    if (this.#failure === undefined) {
      const onFailed = (error: unknown): void => this.#writeFailed(error);
      this.#merger ??= new Merger({ ...this.#parts, onFailed });
      this.#merger.check();
    }
    this.#changed();
  }

  #keep(write: RefusedWrite): Promise<void> | undefined {
    const isHeadOfRepair = write.key === HEAD && this.#isReader;
    if (isHeadOfRepair || this.#copy.dropsRefused(write, !this.#refused.isEmpty)) {
      this.#checkWaits();
      return write.discard();
    }
    const [name = ''] = Object.keys(write.value ?? {});
    const mayMove =
      write.errorName === 'RecordTooLarge' && hasText(write) && !this.#movedNames.has(name);
    this.#isWriter = true;
    if (mayMove) this.#movedNames.add(name);
    else this.#fail(new DocumentError(write.errorName, write.reason));
    if (!hasText(write)) return write.discard();
    applyEntries(this.doc, (mayMove ? this.#crowdedOut : this.#refused).add(write), this);
    this.#moveCrowdedOut();
    return undefined;
  }

  /** Only the rows tell which of them are free. */
  #moveCrowdedOut(): void {
    if (!this.#isReady || this.#crowdedOut.isEmpty) return;
    this.#writeAgain(this.#crowdedOut);
    this.#changed();
  }

  /**
   * What a cleared storage has lost is still in the document, and the client reports the clearing itself. An outcome is
   * unknown if another tab has stored the write while this one was suspended. In both cases the rows tell what is missing.
   */
  #writeFailed(error: unknown): void {
    const isCleared = error instanceof DocumentError && error.errorName === 'StorageCleared';
    if (!isCleared && (error as Error | undefined)?.name !== 'OutcomeUnknown')
      return this.#fail(error);
    this.#merger?.stop();
    [this.#merger, this.#isAhead] = [undefined, true];
    void this.#compareStored();
  }

  #fail(error: unknown): void {
    if (this.#isEnded) return;
    if (this.#failure === undefined && this.#listeners.size === 0) this.#host.report(error);
    this.#failure ??= error as Error;
    this.#merger?.stop();
    [this.#merger, this.#isAhead] = [undefined, true];
    this.#changed();
  }

  #end(reason: DocumentError): void {
    if (this.#isEnded) return;
    if (reason.errorName !== 'Destroyed' && this.#listeners.size === 0) this.#host.report(reason);
    [this.#isEnded, this.#failure] = [true, reason];
    this.#sender.write();
    this.#merger?.stop();
    if (this.#comparison !== undefined) this.#host.clock.clearTimeout(this.#comparison);
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#presence.destroy();
    this.#changed();
  }

  /** Only the time counts in which the provider would hear from the server. */
  #checkWaits(): void {
    const { error, progress } = this.#rows.getLoading();
    const isLoaded = this.#isReady && error === undefined && progress === undefined;
    const isLive = !this.#isEnded && isLoaded && this.#room.getSnapshot().state === 'joined';
    if (!isLive && this.#repairs === 'refused') this.#repairs = 'allowed';
    this.#gaps.check(isLive);
    if (isLive) this.#copy.removeBroken();
    this.#copy.check(isLive && this.#isWriter && this.#failure === undefined);
  }

  #changed(): void {
    this.#checkWaits();
    const before = this.#snapshot;
    const isReady = this.#isReady;
    const hasUnsent = this.#isAhead || this.#sender.held.length + this.#sender.unanswered > 0;
    const error = this.#failure ?? this.#rows.getLoading().error;
    const next = { isReady, hasUnsent, hasGaps: isReady && hasGaps(this.doc), error };
    const names = Object.keys(next) as (keyof DocumentSnapshot)[];
    if (names.every((name) => next[name] === before[name])) return;
    this.#snapshot = next;
    notify(this.#listeners, (thrown) => this.#host.report(thrown));
  }

  #until(isDone: (snapshot: DocumentSnapshot) => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = (): void => {
        const { error } = this.#snapshot;
        if (error === undefined && !isDone(this.#snapshot)) return;
        unsubscribe();
        if (error === undefined) resolve();
        else reject(error);
      };
      const unsubscribe = this.subscribe(check);
      check();
    });
  }
}
