/** A site with a note and a list of rows, and the page that changes both. */
import { defineApp, refuse, topic } from '@odradek/rooms';
import { RoomProvider, yjsTopic } from '@odradek/yjs';
import { serveSite } from '../../page/page.ts';
import { startRestorableSite, type RestorableSite } from '../hosting/restorable-site.ts';

const notes = yjsTopic('notes', { partitions: 1 });
const tasks = topic<string, Record<string, true>>('tasks', {
  keep: 'latest',
  merge: 'fields',
  partitions: 1,
});

/**
 * Another tab may type into the middle of a word. So the letters of the word `wN` are its own: three from the code
 * point `FIRST_LETTER + 3 * N` on.
 */
const FIRST_LETTER = 0x4e00;

/** The names of the words of which all letters are in the text, as often as the first one is. */
export const wordsIn = (text: string): string[] =>
  Array.from(text, (letter) => letter.charCodeAt(0)).flatMap((code) => {
    const number = (code - FIRST_LETTER) / 3;
    const isWhole = [1, 2].every((next) => text.includes(String.fromCharCode(code + next)));
    return Number.isInteger(number) && isWhole ? `w${number}` : [];
  });

/** A word is typed into the note. A row is created and then gets a field, and each of the two has a name. */
export type Change =
  | { readonly kind: 'word'; readonly name: string }
  | { readonly kind: 'row' | 'field'; readonly name: string; readonly key: string };

export interface WritingTab {
  /** Waits for nothing, so the page may end before anything is stored. */
  change(changes: readonly Change[]): void;
  resume(): void;
  isSettled(): boolean;
  /** Undefined until the note is loaded. */
  text(): string | undefined;
  /** The names of the refused changes of rows. */
  refused(): string[];
  errors(): { errorName: string; message: string }[];
  signOut(): Promise<void>;
  /** Why the tab may not use its user's data any more. */
  closed(): string | undefined;
}

const code = `
  import { openBus } from '@odradek/web/bus';
  import { RoomProvider, yjsTopic } from '@odradek/yjs';
  const [errors, refused] = [[], []];
  const onError = ({ errorName, message }) => errors.push({ errorName, message });
  // A write rejects if the storage is cleared while it is being stored.
  const unlessCleared = (error) => {
    if (error.errorName !== 'StorageFailed') throw error;
  };
  const bus = await openBus({ name: 'words', user: 'ann', upstream: '/bus', transport: 'websocket', onError });
  const room = bus.room('team');
  room.rows('tasks').subscribe(() => {});
  room.onRefused(({ topic, value }) => topic === 'tasks' && refused.push(...Object.keys(value)));
  const note = new RoomProvider(room, yjsTopic('notes'));
  note.subscribe(() => {});
  const text = note.doc.getText();
  globalThis.tab = {
    change(changes) {
      for (const { kind, name, key } of changes)
        if (kind === 'word') for (const at of [0, 1, 2]) text.insert(text.length, String.fromCharCode(${FIRST_LETTER} + 3 * name.slice(1) + at));
        else if (kind === 'row') room.publish('tasks', { key, value: { [name]: true } }).catch(unlessCleared);
        else room.update('tasks', key, { [name]: true }).catch(unlessCleared);
    },
    resume: () => (bus.resume(), note.resume()),
    isSettled() {
      const [{ connection, pending }, { isReady, hasUnsent }] = [bus.getSnapshot().rooms, note.getSnapshot()];
      return connection === 'online' && pending === 0 && isReady && !hasUnsent;
    },
    text: () => (note.getSnapshot().isReady ? text.toString() : undefined),
    refused: () => refused,
    errors: () => errors,
    closed: () => bus.getSnapshot().closed,
    signOut: () => bus.signOut({ discardUnsent: true }),
  };
`;

export interface WritingSite extends RestorableSite {
  /** `user` is whom the server finds in a new connection. */
  readonly rules: { isRefusing: boolean; user: string };
  /** The names of the changes that a new reader finds. */
  names(): Promise<string[]>;
}

export async function startWritingSite(): Promise<WritingSite> {
  const rules = { isRefusing: false, user: 'ann' };
  const write = () => !rules.isRefusing || refuse('not now');
  const app = defineApp({
    topics: [notes, tasks],
    authenticate: () => ({ id: rules.user }),
    rooms: { team: { read: () => true, write: { notes: write, tasks: write }, presence: true } },
  });
  const files = await serveSite({ code });
  const site = await startRestorableSite(app, async ({ url }, response) => {
    const file = await fetch(files.origin + url);
    response.writeHead(file.status, { 'content-type': file.headers.get('content-type')! });
    response.end(Buffer.from(await file.arrayBuffer()));
  });
  return {
    ...site,
    rules,
    async names() {
      await using reader = await site.broker().connectAs({ id: 'reader' });
      const note = new RoomProvider(reader.room('team'), notes);
      await note.ready();
      const rows = await site.broker().room('team').read(tasks);
      const words = wordsIn(note.doc.getText().toString());
      return [...words, ...rows.flatMap(({ value }) => Object.keys(value!))];
    },
    async [Symbol.asyncDispose]() {
      await site[Symbol.asyncDispose]();
      await files[Symbol.asyncDispose]();
    },
  };
}
