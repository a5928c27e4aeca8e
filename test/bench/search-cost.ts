/** Measures the CPU time of text search in the store of rooms, beside SQLite's FTS5. scripts/bench-search.mjs starts it. */
import { Console } from 'node:console';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { topic } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { createNodeCrc32c } from '../../packages/node/src/host.ts';
import { openSqliteEngine } from '../../packages/node/src/rooms/sqlite/engine.ts';
import { words } from '../../packages/rooms/src/queries/search/words.ts';
import { selectionOf } from '../../packages/rooms/src/queries/selection.ts';
import { applyRecord } from '../../packages/rooms/src/server/log/apply-record.ts';
import { LogRecord } from '../../packages/rooms/src/server/log/log-record.ts';
import { SelectionRead } from '../../packages/rooms/src/server/log/selection-read.ts';
import { openStores } from '../../packages/rooms/src/store/index.ts';

const ROWS = Number(process.argv[2]);
const VOCABULARY = 50_000;
const TITLE_WORDS = 6;
const BODY_WORDS = 54;
const LIMIT = 50;
const SEARCHES = Number(process.argv[3]);
/** Our store then gets the rows in no order, so that all blocks of its index keep changing. */
const IS_SHUFFLED = process.argv[4] === 'true';
/** FTS5 commits so many rows at once. Our store decides that by its memory. */
const ROWS_PER_COMMIT = 5000;

interface Issue {
  readonly title: string;
  readonly body: string;
  readonly state: string;
  readonly modified: number;
}

interface Database {
  exec(sql: string): void;
  prepare(sql: string): { run(...values: unknown[]): void; all(...values: unknown[]): unknown[] };
  close(): void;
}

const random = seededRandom(1);
const between = (from: number, to: number): number => from + (random.uint32() % (to - from));
const letter = (): string => 'eeettaaooiinnsshhrrddllcumwfgypbvkjxqz'[between(0, 38)]!;
const vocabulary = Array.from({ length: VOCABULARY }, (_, rank) =>
  Array.from({ length: rank < 30 ? between(2, 5) : between(4, 11) }, letter).join(''),
);
/** The frequency of a word falls with its rank, as in a language. */
const anyWord = (): string =>
  vocabulary[Math.floor(VOCABULARY ** (random.uint32() / 2 ** 32)) - 1]!;
const textOf = (length: number): string => Array.from({ length }, anyWord).join(' ');
const issues = Array.from({ length: ROWS }, (_, modified): Issue => ({
  title: textOf(TITLE_WORDS),
  body: textOf(BODY_WORDS),
  state: modified % 4 === 0 ? 'closed' : 'open',
  modified,
}));

/** A tenth of the issues get a later `modified`, which moves all their entries. */
const updates = issues
  .filter(({ modified }) => modified % 10 === 0)
  .map((it) => ({ ...it, modified: ROWS + it.modified }));

const ranked = (from: number, to: number): string => vocabulary[between(from, to)]!;
const KINDS: Record<string, () => string> = {
  'two words of one issue': () => issues[between(0, ROWS)]!.title.split(' ', 2).join(' '),
  'two common words': () => `${ranked(0, 30)} ${ranked(30, 100)}`,
  'two middling words': () => `${ranked(100, 1000)} ${ranked(100, 1000)}`,
  'a common and a rare word': () => `${ranked(0, 30)} ${ranked(5000, VOCABULARY)}`,
  'a word and three letters': () => `${ranked(100, 1000)} ${ranked(100, 1000).slice(0, 3)}`,
  'one letter': letter,
};
const searches = Object.entries(KINDS).map(
  ([kind, make]) => [kind, Array.from({ length: SEARCHES }, make)] as const,
);

/** Of all threads, in microseconds for each of `count`. */
async function cpuOf(count: number, work: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return Math.round((user + system) / count);
}

const bytesPerRowIn = (folder: string): number =>
  Math.round(
    readdirSync(folder).reduce((sum, it) => sum + statSync(join(folder, it)).size, 0) / ROWS,
  );

/** The first round warms up. Returns the time of the second, and how many rows it has found. */
async function timed(texts: readonly string[], search: (text: string) => number) {
  const found = texts.reduce((sum, text) => sum + search(text), 0);
  return { found, micros: await cpuOf(texts.length, () => texts.forEach(search)) };
}

async function openOurs(directory: string, hasIndex: boolean, inserted: readonly Issue[] = issues) {
  const indexes = hasIndex ? { byText: [words('title', 'body'), 'state', 'modified'] } : undefined;
  const table = topic('issues', { keep: 'latest', ...(indexes && { indexes }) });
  const logger = silentLogger;
  const engine = await openSqliteEngine({ directory, crc32c: createNodeCrc32c(), logger });
  const stores = openStores({ engine, clock: new ManualClock(), random, logger });
  const store = stores.storeOf('issues-0', true, false, [table]);
  await store.load();
  const blank = new LogRecord({ offset: 0, timestampMs: 0, key: null, value: null, headers: [] });
  const usual = { room: 'r', author: 'ann' };
  let offset = 0;
  async function write(rows: readonly Issue[]): Promise<void> {
    for (const issue of rows) {
      const value = Buffer.from(JSON.stringify(issue));
      const key = `i${issue.modified % ROWS}`;
      applyRecord(store, blank.with({ ...usual, key, value, offset }), true);
      if (++offset % 64 === 0) await store.advance(offset, 0);
    }
    await store.write();
  }
  const writeMicros = await cpuOf(ROWS, () => write(inserted));
  function search(text: string): number {
    const where = { words: text, state: 'open' };
    const selection = selectionOf(table, { index: 'byText', where, order: 'desc' }, LIMIT);
    const read = new SelectionRead(store.state, { room: 'r', table, selection, view: undefined });
    let answer = read.step();
    while (answer === undefined) answer = read.step();
    read.close();
    return answer.rows.length;
  }
  return { writeMicros, update: () => write(updates), search, close: () => stores.close() };
}

async function openFts5(directory: string) {
  const require = createRequire(import.meta.url);
  const Native = require('node:sqlite').DatabaseSync;
  const database: Database = new Native(join(directory, 'fts.sqlite'));
  database.exec(`pragma journal_mode = wal;
    create virtual table issues using fts5(title, body, state unindexed, modified unindexed)`);
  const insert = database.prepare('insert into issues values (?, ?, ?, ?)');
  const writeMicros = await cpuOf(ROWS, () => {
    for (let from = 0; from < ROWS; from += ROWS_PER_COMMIT) {
      database.exec('begin');
      for (const { title, body, state, modified } of issues.slice(from, from + ROWS_PER_COMMIT))
        insert.run(title, body, state, modified);
      database.exec('commit');
    }
    database.exec('pragma wal_checkpoint(truncate)');
  });
  const searchBy = (order: string): ((text: string) => number) => {
    const select = database.prepare(
      `select * from issues where issues match ? and state = 'open' order by ${order} desc limit ${LIMIT}`,
    );
    return (text) => select.all(`"${text.replaceAll(' ', '" "')}"*`).length;
  };
  function update(): void {
    const change = database.prepare('update issues set modified = ? where rowid = ?');
    database.exec('begin');
    for (const { modified } of updates) change.run(modified, (modified % ROWS) + 1);
    database.exec('commit; pragma wal_checkpoint(truncate)');
  }
  return { writeMicros, update, searchBy, close: () => database.close() };
}

const root = mkdtempSync(join(tmpdir(), 'odradek-bench-search-'));
process.on('exit', () => rmSync(root, { recursive: true, force: true }));
const folder = (name: string): string => {
  mkdirSync(join(root, name), { recursive: true });
  return join(root, name);
};
const plain = await openOurs(folder('plain'), false);
await plain.close();
const shuffled = (): Issue[] =>
  issues
    .map((issue) => [random.uint32(), issue] as const)
    .toSorted(([one], [other]) => one - other)
    .map(([, issue]) => issue);
const ours = await openOurs(folder('ours'), true, IS_SHUFFLED ? shuffled() : issues);
const fts5 = await openFts5(folder('fts5'));
const lineOf = (own: number, bare: number) => ({
  ours: own,
  FTS5: bare,
  ratio: Math.round((10 * own) / bare) / 10,
});
const lines: Record<string, object> = {
  'write a row': lineOf(ours.writeMicros, fts5.writeMicros),
  'write it without an index': { ours: plain.writeMicros },
  'bytes on disk for a row': lineOf(bytesPerRowIn(folder('ours')), bytesPerRowIn(folder('fts5'))),
};
for (const [kind, texts] of searches) {
  const own = await timed(texts, ours.search);
  // The rows were inserted in the order of `modified`, which spares bare FTS5 the sorting that an app would need.
  const bare = await timed(texts, fts5.searchBy('rowid'));
  const sorted = await timed(texts.slice(0, SEARCHES / 5), fts5.searchBy('modified'));
  if (own.found !== bare.found) throw new Error(`${kind}: ${own.found} and ${bare.found} rows`);
  lines[kind] = {
    ...lineOf(own.micros, bare.micros),
    'FTS5 sorted': sorted.micros,
    rows: own.found / SEARCHES,
  };
}
lines['change `modified`'] = lineOf(
  await cpuOf(updates.length, ours.update),
  await cpuOf(updates.length, fts5.update),
);
const output = new Console(process.stdout);
output.log(`${ROWS} issues, Node ${process.versions.node}, microseconds of CPU time`);
output.table(lines);
fts5.close();
await ours.close();
