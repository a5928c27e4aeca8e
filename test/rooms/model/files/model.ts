/** What docs/reference/files.md promises, with plain lists. It imports nothing of the product. */
export const USERS = ['ann', 'bob', 'cy'];
export const ROOMS = ['team/1', 'team/2'];
export const TABLES = ['cards', 'comments', 'events'] as const;
export const FIELDS = ['photo', 'images', 'scan'] as const;
export const UNUSED_MS = 40_000;

export type Table = (typeof TABLES)[number];
export type Status = 'pending' | 'ready' | 'gone';

export interface Reference {
  readonly id: string;
  readonly name: string;
  readonly type: string;
  readonly size: number;
  readonly hash: string;
}

export interface Value {
  readonly photo?: Reference | null;
  readonly images?: readonly Reference[];
  /** Only managers see this field of a card, and private cards. */
  readonly scan?: Reference;
  readonly isPrivate?: boolean;
  /** It is not declared, so it keeps a file without giving access. */
  readonly other?: Reference;
  /** The parent of a comment. */
  readonly card?: string;
}

/** The key of an event is its offset. */
export interface Place {
  readonly room: string;
  readonly table: Table;
  readonly key: string;
}

export interface Item extends Place {
  readonly value: Value;
}

/** When something has happened, as far as the test can tell. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A version of a row or an event that was replaced or removed. */
export interface Former extends Item, Span {
  readonly dropped: readonly Reference[];
  /** False once the log may have lost it. */
  isInLog: boolean;
}

export interface File {
  readonly room: string;
  readonly ref: Reference;
  readonly owner: string | null;
  readonly bytes: Buffer;
  /** A device uploads by itself. A forgery has the id of another file, with another room, size or type. */
  readonly source: 'device' | 'requests' | 'server' | 'forgery';
  /** It has one of these. There are several where the product is free, as after `UNUSED_MS`. */
  statuses: readonly Status[];
  mayHaveBytes: boolean;
  wasReferenced: boolean;
  /** The collector must count from this time, or from a later one. */
  usedMs: number;
  /** Pages send lost writes again after a restore, so until then it may have former versions that the model lacks. */
  inDoubtUntilMs: number;
}

export const referencesIn = (value: Value | null | undefined): Reference[] =>
  [value?.photo, value?.images, value?.scan, value?.other].flat().filter((it) => !!it);

export const isSame = (a: Reference, b: Reference): boolean =>
  a.id === b.id && a.size === b.size && a.type === b.type;

export const has = (value: Value | null | undefined, ref: Reference): boolean =>
  referencesIn(value).some((it) => isSame(it, ref));

export const nameOf = ({ room, table, key }: Place): string => `${room} ${table} ${key}`;

export const isSurely = ({ statuses }: File, status: Status): boolean =>
  statuses.every((it) => it === status);

export function allow(file: File, ...statuses: Status[]): void {
  file.statuses = [...new Set([...file.statuses, ...statuses])];
}

export class Model {
  readonly files: File[] = [];
  readonly managers = new Set(['ann']);
  /** `USER ROOM`. */
  readonly banned = new Set<string>();
  /** The names of the events of which the model cannot tell which versions the log has. */
  readonly obscureEvents = new Set<string>();
  items: readonly Item[] = [];
  formers: readonly Former[] = [];
  readonly #isOnDeviceOfOwner: (file: File) => boolean;

  constructor(isOnDeviceOfOwner: (file: File) => boolean) {
    this.#isOnDeviceOfOwner = isOnDeviceOfOwner;
  }

  add(parts: Pick<File, 'room' | 'ref' | 'owner' | 'bytes' | 'source'>, nowMs: number): File {
    const isStored = parts.source === 'server';
    const file: File = {
      ...parts,
      statuses: [isStored ? 'ready' : 'pending'],
      mayHaveBytes: isStored,
      wasReferenced: false,
      usedMs: nowMs,
      inDoubtUntilMs: 0,
    };
    if (this.withIdOf(file).some((it) => it.statuses.includes('gone'))) allow(file, 'gone');
    // The parts that server code stores do not name their type. So a recovery may find them by a reference with another one.
    const hasSameBytes = (it: File): boolean =>
      it.source === 'server' && it.mayHaveBytes && it.ref.size === file.ref.size;
    if (this.withIdOf(file).some(hasSameBytes)) allow(file, 'ready');
    this.files.push(file);
    return file;
  }

  fileOf(room: string, ref: Reference): File | undefined {
    return this.files.find((it) => it.room === room && isSame(it.ref, ref));
  }

  /** These are kept, collected and erased together. */
  withIdOf({ room, ref }: File): File[] {
    return this.files.filter((it) => it.room === room && it.ref.id === ref.id);
  }

  at(place: Place): Item | undefined {
    return this.items.find((it) => nameOf(it) === nameOf(place));
  }

  isReferenced({ room, ref }: File, items = this.items): boolean {
    return items.some((it) => it.room === room && has(it.value, ref));
  }

  isUsed(file: File, items = this.items): boolean {
    return this.withIdOf(file).some((it) => this.isReferenced(it, items));
  }

  /** A reference in any room keeps the collector away, although only one in the file's own room works. */
  isSpared({ ref }: File): boolean {
    return this.files.some((it) => it.ref.id === ref.id && this.isReferenced(it));
  }

  /** Has only the declared fields. */
  shown(user: string, { room, table, value }: Item): Value | undefined {
    const { other: _, ...declared } = value;
    const { scan: __, ...open } = declared;
    if (this.banned.has(`${user} ${room}`)) return undefined;
    if (table === 'comments') {
      const parent = this.at({ room, table: 'cards', key: value.card! });
      return parent && this.shown(user, parent) && declared;
    }
    if (table === 'events' || this.managers.has(user)) return declared;
    return value.isPrivate ? undefined : open;
  }

  sees(user: string, { room, ref }: File): boolean {
    return this.items.some((it) => it.room === room && has(this.shown(user, it), ref));
  }

  /** Undefined if the server may decide either way. */
  mayRefer(user: string, file: File, { fromMs, toMs }: Span): boolean | undefined {
    if (this.sees(user, file)) return true;
    if (fromMs < file.inDoubtUntilMs) return undefined;
    const isOwner = file.owner === user;
    const isNew = !file.wasReferenced && file.source !== 'forgery';
    if (isOwner && (isNew || this.isReferenced(file))) return true;
    const formers = this.formers
      .filter((it) => it.room === file.room && it.dropped.some((ref) => isSame(ref, file.ref)))
      .filter((it) => isOwner || has(this.shown(user, it), file.ref));
    if (formers.some((it) => it.isInLog && toMs < it.fromMs + UNUSED_MS)) return true;
    return isOwner || formers.some((it) => fromMs < it.toMs + UNUSED_MS) ? undefined : false;
  }

  set({ room, table, key }: Place, value: Value | null, span: Span): void {
    this.age(span.toMs);
    const before = this.at({ room, table, key });
    const dropped = referencesIn(before?.value).filter((ref) => !has(value, ref));
    if (before) this.formers = [...this.formers, { ...before, ...span, dropped, isInLog: true }];
    this.items = this.items.filter((it) => it !== before);
    if (value !== null) this.items = [...this.items, { room, table, key, value }];
    this.noteUses(span.fromMs);
  }

  /** Call it only with a time up to which the present records have lasted. */
  noteUses(nowMs: number): void {
    for (const file of this.files) {
      if (this.isUsed(file)) file.usedMs = nowMs;
      if (!this.isReferenced(file)) continue;
      file.wasReferenced = true;
      this.allowUploadByDevice(file);
    }
  }

  /** The owner's device also uploads a copy that it has only downloaded. */
  allowUploadByDevice(file: File): void {
    if (file.source === 'forgery' || !file.statuses.includes('pending')) return;
    if (file.source !== 'device' && !this.#isOnDeviceOfOwner(file)) return;
    allow(file, 'ready');
    file.mayHaveBytes = true;
  }

  age(nowMs: number): void {
    for (const file of this.files)
      if (!this.isSpared(file) && !isSurely(file, 'gone') && nowMs >= file.usedMs + UNUSED_MS)
        allow(file, 'pending');
  }

  doubtFormers(): void {
    for (const former of this.formers) former.isInLog = false;
  }

  /** A server cannot mark a file of which it knows nothing. `before` has the records from before the erasure. */
  erase(file: File, before: readonly Item[]): void {
    const isKnown = this.isUsed(file, before) || !file.statuses.includes('pending');
    file.statuses = isKnown ? ['gone'] : ['gone', 'pending'];
    file.mayHaveBytes = false;
  }

  /** Returns the function that restores the backup. A restore merges the backup's files with the newer ones. */
  backUp(): (span: Span) => void {
    const { items, formers } = this;
    const copies = new Map(this.files.map((file) => [file, { ...file }]));
    return ({ fromMs, toMs }) => {
      this.age(toMs);
      this.items = items;
      this.formers = formers;
      this.doubtFormers();
      for (const file of this.files) {
        const copy = copies.get(file);
        const related = this.withIdOf(file).flatMap((it) => copies.get(it)?.statuses ?? []);
        if (related.length > 0 && file.statuses.includes('gone')) allow(file, 'pending');
        if (related.includes('gone')) allow(file, 'gone');
        if (copy?.statuses.includes('ready')) allow(file, 'ready');
        if (copy && isSurely(copy, 'ready')) file.statuses = ['ready'];
        file.mayHaveBytes ||= copy?.mayHaveBytes ?? false;
        file.usedMs = fromMs;
      }
    };
  }
}
