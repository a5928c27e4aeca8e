/** The first half of the model: what a room holds, what a write does to it, and what readers get. It imports nothing. */

export type Version = 1 | 2;

export interface Value {
  /** The `id` of the last write. */
  readonly write: number;
  readonly text: string;
  /** In euros, whatever the version. Null fits no schema, and the migration throws on it. */
  readonly price: number | null;
}

/** An event is known by the `id` of the write that has published it. */
export type Change =
  | { readonly type: 'publish'; readonly value: Value }
  | { readonly type: 'edit'; readonly event: number; readonly value: Value }
  | { readonly type: 'remove'; readonly event: number }
  | { readonly type: 'set'; readonly key: string; readonly value: Value }
  | { readonly type: 'update'; readonly key: string; readonly fields: Partial<Value> }
  | { readonly type: 'delete'; readonly key: string }
  /** Moves a euro from one row to another, which it creates if need be. It lists all rows, so all must fit the schema. */
  | { readonly type: 'transfer'; readonly key: string; readonly to: string };

export interface Write {
  readonly id: number;
  readonly room: string;
  readonly author: string | null;
  readonly version: Version;
  readonly change: Change;
  /** A mutation makes the change, so it has the server's version. */
  readonly isCall: boolean;
  /** Its value breaks the schema or a limit, or the app's code slips on it. */
  readonly isFaulty: boolean;
  /** Also if the server mends it. */
  readonly hasFlaw: boolean;
  /** That fault shows even to a server that does not know the write's version. */
  readonly isTooLarge: boolean;
}

/** `at` counts up. It says when a write was first accepted, and stays the same if the write is sent again. */
export interface Stored<V = Value> {
  readonly value: V;
  readonly version: Version;
  readonly author: string | null;
  readonly at: number;
}

/** A deleted row has the value null. */
export interface Row extends Stored<Value | null> {
  /** These three are about all writes since it was created. The lists leave out the users who were erased since. */
  readonly authors: readonly (string | null)[];
  readonly authorsOfCalls: readonly (string | null)[];
  readonly isMutated: boolean;
}

export interface Room {
  /** By id, in the order of their arrival, with their first values. */
  readonly events: Map<number, Stored>;
  /** After a restore, an edit or a removal may come back before its event. */
  readonly edits: Map<number, Stored>;
  readonly removed: Set<number>;
  readonly rows: Map<string, Row>;
  /** The events that each user has read. */
  readonly read: Map<string, ReadonlySet<number>>;
  readonly erasedAt: Map<string | null, number>;
  readonly deletedAt: number;
  /** Of all its writes, also of those that are replaced. */
  newestVersion: number;
}

/** An event or a row, as it is now. */
export interface Item extends Stored {
  readonly name: number | string;
}

export const emptyRoom = (deletedAt = 0): Room => ({
  events: new Map(),
  edits: new Map(),
  removed: new Set(),
  rows: new Map(),
  read: new Map(),
  erasedAt: new Map(),
  deletedAt,
  newestVersion: 1,
});

/** Returns false, and changes nothing, if the write is refused. With `isEarly`, its event is not back yet. */
export function apply(room: Room, write: Write, at: number, isEarly: boolean): boolean {
  const { id, author, version, change } = write;
  if (write.isFaulty || isSuperseded(room, write, at)) return false;
  if (change.type === 'publish') {
    room.events.set(id, { value: change.value, version, author, at });
    return true;
  }
  if (change.type === 'edit' || change.type === 'remove') {
    const { event } = change;
    if (room.removed.has(event) || !(room.events.has(event) || isEarly)) return false;
    if (change.type === 'remove') room.removed.add(event);
    else room.edits.set(event, { value: change.value, version, author, at });
    return true;
  }
  const rows = changedRows(room, id, change);
  if (rows === undefined || undoesLaterWrite(room, write, at)) return false;

  for (const [key, value] of rows) {
    const before = room.rows.get(key);
    // A lost call need not delete a row that a later write has deleted.
    if (before && at < before.at && !before.value) continue;
    const existing = before?.value ? before : undefined;
    const isNewer = change.type === 'update' && before!.version > version;
    room.rows.set(key, {
      value,
      version: isNewer ? before!.version : version,
      author,
      at: Math.max(at, before?.at ?? 0),
      authors: [...(existing?.authors ?? []), author],
      authorsOfCalls: [...(existing?.authorsOfCalls ?? []), ...(write.isCall ? [author] : [])],
      isMutated: write.isCall || existing?.isMutated === true,
    });
  }
  return true;
}

/** A write that a restore has lost undoes nothing that was accepted after it. */
export function isSuperseded(room: Room, { author, change, isCall }: Write, at: number): boolean {
  if (at < Math.max(room.deletedAt, room.erasedAt.get(author) ?? 0)) return true;
  if (change.type === 'edit') return at < (room.edits.get(change.event)?.at ?? 0);
  return 'key' in change && !isCall && at < (room.rows.get(change.key)?.at ?? 0);
}

/**
 * A lost call runs again, so it may change a later row that it has read. But if it would replace one that it has not
 * read, or bring back a deleted one, none of its rows return.
 */
export function undoesLaterWrite(room: Room, { id, change, isCall }: Write, at: number): boolean {
  if (!isCall || !('key' in change)) return false;
  return (changedRows(room, id, change) ?? []).some(([key, value]) => {
    const before = room.rows.get(key);
    if (before === undefined || at >= before.at) return false;
    return before.value ? change.type === 'set' : value !== null;
  });
}

/** Undefined if the change needs a row that is missing or unfit. */
function changedRows(
  { rows }: Room,
  write: number,
  change: Extract<Change, { key: string }>,
): (readonly [string, Value | null])[] | undefined {
  const { key } = change;
  if (change.type === 'set') return [[key, change.value]];
  if (change.type === 'delete') return [[key, null]];
  const row = rows.get(key)?.value;
  if (!row) return undefined;
  if (change.type === 'update') return [[key, { ...row, ...change.fields }]];
  const other = rows.get(change.to)?.value ?? { text: `(${write}:${write})`, price: 0 };
  if ([...rows.values()].some(({ value }) => value?.price === null)) return undefined;
  return [
    [key, { ...row, write, price: row.price! - 1 }],
    [change.to, { ...other, write, price: other.price! + 1 }],
  ];
}

/** The oldest version that understands the write, and what it changes. */
export function versionNeeded(room: Room, { change, version, isCall }: Write): number {
  // No rule is asked, so nobody reads the row that it replaces.
  if (isCall && change.type === 'set') return version;
  const names: unknown[] = [
    'event' in change && change.event,
    'key' in change && change.key,
    'to' in change && change.to,
  ];
  const changed = [...eventsOf(room), ...rowsOf(room)].filter(({ name }) => names.includes(name));
  return Math.max(change.type === 'remove' ? 1 : version, ...changed.map((item) => item.version));
}

/** The rows that the user has written, but that may belong to others or to the app. An erasure may ask about them. */
export const unclearRows = ({ rows }: Room, user: string): Row[] =>
  [...rows.values()].filter(
    ({ value, authors, isMutated }) =>
      value && authors.includes(user) && (isMutated || authors.some((it) => it !== user)),
  );

/** An erasure takes the user's calls out of the log, too. So they cannot make a later erasure ask about a row. */
export const mustAskAbout = ({ author, authors, authorsOfCalls }: Row, user: string): boolean =>
  author === user && (authorsOfCalls.length > 0 || authors.some((it) => it !== user));

/**
 * Takes the user's events, but not the user's edits of others' events. The rows that the user has written last are
 * deleted, or kept without an author. Returns the texts that only the user had.
 */
export function erase(room: Room, user: string, keepsRows: boolean, at: number): string[] {
  const own = [...firstValuesOf(room), ...eventsOf(room)].filter(({ author }) => author === user);
  const texts = own.map(({ value }) => value.text);
  room.erasedAt.set(user, at);
  for (const { name } of own) room.removed.add(name as number);
  for (const [key, before] of room.rows) {
    const row = { ...before, authorsOfCalls: before.authorsOfCalls.filter((it) => it !== user) };
    const authors = row.authors.filter((author) => author !== user);
    if (row.author !== user || !row.value) room.rows.set(key, { ...row, authors });
    else if (keepsRows)
      room.rows.set(key, { ...row, author: null, authors: [...authors, null], at });
    else {
      room.rows.set(key, { ...row, value: null, at });
      if (authors.length === 0) texts.push(row.value.text);
    }
  }
  return texts;
}

export const textsOf = (room: Room): string[] =>
  [...room.events.values(), ...room.edits.values(), ...rowsOf(room)].map(({ value }) => value.text);

export function markRead(room: Room, user: string, events: readonly number[]): void {
  room.read.set(user, new Set([...(room.read.get(user) ?? []), ...events]));
}

/** A stream never changes what it has delivered, so it has the first values. */
export const firstValuesOf = ({ events, removed }: Room): Item[] =>
  [...events].flatMap(([name, event]) => (removed.has(name) ? [] : { ...event, name }));

/** An edited event keeps its place and its author. */
export const eventsOf = (room: Room): Item[] =>
  firstValuesOf(room).map((event) => ({
    ...event,
    ...room.edits.get(event.name as number),
    author: event.author,
  }));

export const rowsOf = ({ rows }: Room): Item[] =>
  [...rows].flatMap(([name, { value, ...row }]) => (value ? { ...row, name, value } : []));

export const unreadOf = (room: Room, user: string): number =>
  eventsOf(room).filter(
    ({ name, author }) => author !== user && !room.read.get(user)?.has(name as number),
  ).length;

/** What a reader cannot understand is left out, and hides nothing else. */
export const isReadable = (item: Stored, version: Version): boolean =>
  item.version <= version && item.value.price !== null;
