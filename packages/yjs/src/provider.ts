import type { Clock, TimerHandle } from '@odradek/ports';
import type { PublicUser, RefusedWrite, Room, Rows, Store } from '@odradek/rooms';
import type { Awareness } from 'y-protocols/awareness';
import * as Y from 'yjs';
import { EditSender } from './edit-sender.ts';
import { Entries, applyEntries, type Changes } from './entries.ts';
import { DocumentError } from './errors.ts';
import { CLAIMS, FORMAT, HEAD } from './format.ts';
import { Merger } from './merger.ts';
import { RoomAwareness } from './room-awareness.ts';
import { RowWriter } from './row-writer.ts';
import type { Fields, YjsTopic } from './topic.ts';

/** A merge removes entries in many writes. One comparison follows them all. */
const COMPARE_AFTER_MS = 1000;

interface Host {
  readonly clock: Clock;
  report(error: unknown): void;
}

export interface DocumentSnapshot {
  /** Whether the document has what the server has, or what this browser has stored while the server cannot be reached. */
  readonly isReady: boolean;
  /** Whether changes of this provider wait for the server. */
  readonly hasUnsent: boolean;
  /** Why the document cannot be read, or why changes are not written any more. */
  readonly error: Error | undefined;
}

/**
 * Keeps a Yjs document in a room: it gets the changes of everybody, and its own are written, also offline.
 *
 * @throws RangeError when the topic is not a result of `yjsTopic`
 */
export class RoomProvider implements Store<DocumentSnapshot> {
  readonly doc: Y.Doc;
  /** For editors. Others see it if the room's rules allow `presence`. */
  readonly awareness: Awareness;
  readonly #room: Room;
  readonly #host: Host;
  readonly #rows: Rows<Fields>;
  readonly #entries = new Entries();
  readonly #writer: RowWriter;
  readonly #sender: EditSender;
  readonly #presence: RoomAwareness;
  readonly #listeners = new Set<() => void>();
  readonly #unsubscribe: readonly (() => void)[];
  /** Exists after an accepted write, so that readers never write. */
  #merger: Merger | undefined;
  /** The fields that the server has had in the head. */
  #head: readonly string[] = [];
  #comparison: TimerHandle | undefined;
  /** Why changes are not written. */
  #failure: Error | undefined;
  #isReady = false;
  #isEnded = false;
  /** Whether the document has changes that the sender has not got. */
  #isAhead = false;
  #snapshot: DocumentSnapshot = { isReady: false, hasUnsent: false, error: undefined };

  constructor(room: Room, topic: YjsTopic, doc: Y.Doc = new Y.Doc()) {
    if (topic?.hasSets !== true) throw new RangeError('the topic must be a result of yjsTopic()');
    [this.doc, this.#room, this.#rows] = [doc, room, room.rows(topic)];
    this.#host = (room as Room & { readonly host: Host }).host;
    // The id of `doc` would do for one provider only.
    this.#writer = new RowWriter(room, topic, new Y.Doc().clientID);
    this.#sender = new EditSender(this.#writer, this.#host.clock, {
      onAccepted: () => this.#accepted(),
      onFailed: (error) => this.#fail(error),
    });
    this.#presence = new RoomAwareness(doc, room.presence, `yjs:${topic.name}`);
    this.awareness = this.#presence.awareness;
    const onUpdate = doc.on('update', (update, origin) => this.#edited(update, origin));
    const onDestroy = doc.on('destroy', () => void this.destroy());
    const onHide = (): void => this.#sender.write();
    const hiding = ['visibilitychange', 'pagehide'];
    for (const event of hiding) globalThis.addEventListener?.(event, onHide);
    this.#unsubscribe = [
      this.#rows.onChange((keys) => this.#read(keys)),
      // A refusal is an error of this provider, and nothing that an app could send again.
      room.onRefused((write) => (write.topic === topic.name ? this.#refused(write) : undefined)),
      () => doc.off('update', onUpdate),
      () => doc.off('destroy', onDestroy),
      ...hiding.map((event) => () => globalThis.removeEventListener?.(event, onHide)),
    ];
    this.#read([...this.#rows.getSnapshot().rows.keys()]);
  }

  readonly getSnapshot = (): DocumentSnapshot => this.#snapshot;

  readonly subscribe = (listener: () => void): (() => void) => {
    const own = (): void => listener();
    this.#listeners.add(own);
    return () => void this.#listeners.delete(own);
  };

  /** Waits for `isReady`. Rejects with the snapshot's `error`. */
  ready(): Promise<void> {
    return this.#until(({ isReady }) => isReady);
  }

  /** Waits until the server has all changes of this provider. Rejects with the snapshot's `error`. */
  flush(): Promise<void> {
    this.#sender.write();
    return this.#until(({ isReady, hasUnsent }) => isReady && !hasUnsent);
  }

  /** After a refused or failed write, writes all that the room lacks, and goes on. */
  resume(): void {
    if (this.#isEnded) return;
    this.#failure = undefined;
    this.#compare();
  }

  /** The user, verified by the server, behind a client id of `awareness`. */
  userOf(clientId: number): PublicUser | undefined {
    return this.#presence.others.get(clientId)?.user;
  }

  /** Resolves when all changes are in the outbox. The document stays usable. */
  async destroy(): Promise<void> {
    if (!this.#isEnded && !this.#isReady && this.#isAhead)
      this.#sender.add(Y.encodeStateAsUpdate(this.doc));
    this.#end(new DocumentError('Destroyed', 'the provider is destroyed'));
    await this.#sender.stored;
  }

  #edited(update: Uint8Array, origin: unknown): void {
    if (origin === this) return;
    if (this.#isReady && this.#failure === undefined) this.#sender.add(update);
    else this.#isAhead = true;
    this.#changed();
  }

  #read(keys: readonly string[]): void {
    const { isReady, error } = this.#rows.getLoading();
    if (this.#room.getSnapshot().state === 'left') return void this.destroy();
    if (!isReady || error !== undefined) return this.#changed();
    const problem = this.#problemOfHead();
    if (problem !== undefined) {
      this.#sender.held = [];
      return this.#end(problem);
    }
    const changes: Changes = { added: [], problems: [], hasRemoved: false };
    const isFirst = !this.#isReady || this.#snapshot.error !== this.#failure;
    for (const key of isFirst ? new Set([...keys, ...this.#rows.getSnapshot().rows.keys()]) : keys)
      if (key !== HEAD && key !== CLAIMS)
        this.#entries.setRow(key, this.#rows.get(key)?.value, changes);
    for (const reason of changes.problems)
      this.#host.report(new DocumentError('InvalidUpdate', reason));
    const hadContent = this.doc.store.clients.size > 0;
    this.#isReady = true;
    applyEntries(this.doc, changes.added, this);
    if (isFirst && hadContent) this.#compare();
    else if (changes.hasRemoved) this.#compareLater();
    this.#merger?.check();
    this.#changed();
  }

  #problemOfHead(): DocumentError | undefined {
    const names = Object.keys(this.#rows.get(HEAD)?.value ?? {});
    if (names.some((name) => !name.startsWith(FORMAT)))
      return new DocumentError(
        'UnknownFormat',
        'a newer version of Odradek has written the document',
      );
    if (this.#head.length > 0 && !this.#head.some((name) => names.includes(name)))
      return new DocumentError('Deleted', 'the document was deleted on the server');
    if (!this.#rows.isPending(HEAD)) this.#head = names;
    return undefined;
  }

  #compareLater(): void {
    const { clock } = this.#host;
    if (this.#comparison !== undefined) clock.clearTimeout(this.#comparison);
    this.#comparison = clock.setTimeout(() => void this.#compareStored(), COMPARE_AFTER_MS);
  }

  async #compareStored(): Promise<void> {
    this.#comparison = undefined;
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
      this.#isAhead = false;
      if (!Y.equalSnapshots(Y.snapshot(known), Y.snapshot(this.doc)))
        this.#sender.add(Y.encodeStateAsUpdate(this.doc, Y.encodeStateVector(known)));
    }
    this.#changed();
  }

  #accepted(): void {
    if (this.#failure === undefined) {
      const parts = {
        rows: this.#rows,
        entries: this.#entries,
        writer: this.#writer,
        clock: this.#host.clock,
      };
      this.#merger ??= new Merger({ ...parts, onFailed: (error) => this.#fail(error) });
      this.#merger.check();
    }
    this.#changed();
  }

  #refused(write: RefusedWrite): Promise<void> {
    this.#fail(new DocumentError(write.errorName, write.reason));
    return write.discard();
  }

  #fail(error: unknown): void {
    if (this.#isEnded) return;
    if (this.#failure === undefined && this.#listeners.size === 0) this.#host.report(error);
    this.#failure ??= error as Error;
    this.#merger?.stop();
    [this.#merger, this.#sender.held, this.#isAhead] = [undefined, [], true];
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

  #changed(): void {
    const before = this.#snapshot;
    const isReady = this.#isReady;
    const hasUnsent = this.#isAhead || this.#sender.held.length + this.#sender.unanswered > 0;
    const error = this.#failure ?? this.#rows.getLoading().error;
    if (isReady === before.isReady && hasUnsent === before.hasUnsent && error === before.error)
      return;
    this.#snapshot = { isReady, hasUnsent, error };
    for (const listener of [...this.#listeners]) listener();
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
