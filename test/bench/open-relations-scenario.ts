/** Measures whether a write that touches one query with relations costs more while many others are open in its room. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as Strict from '@odradek/rooms/strict';
import type * as Odradek from 'odradek';
import { z } from 'zod';
import { COMMAND } from '../support/broker-process.ts';
import { until } from '../support/until.ts';
import { compare, type Context, type Measurement } from './measurement.ts';
import { TOPIC, type Row } from './rows-data.ts';
import { RowsServer } from './rows-sides.ts';
import { costOf } from './usage.ts';

const ROOM = 'lists';
const INDEXES = { byList: ['list', 'place'] } as const;
const TABLES = { people: {}, comments: { indexes: { byIssue: ['issue', 'place'] } } } as const;
const LISTS = 10_000;
const LIMIT = 2;
const USERS = 100;
const ROWS_AT_ONCE = 200;
const TURNS = 20;
const WARMUP_TURNS = 10;
/** No more than the smaller side has lists, so that no write of a turn replaces another. */
const WRITES_PER_TURN = 100;
/** It shares no factor with the number of the lists, so the writes go through all of them. */
const STRIDE = 7919;

const KINDS = ['a new row', 'a new child', 'a changed parent'] as const;
type Kind = (typeof KINDS)[number];

interface Value {
  readonly list: number;
  /** Each write has a higher one than all before. */
  readonly place: number;
  readonly owner: string;
  readonly issue: string;
  readonly text: string;
}

/** The places of a list's newest issue, of that one's newest comment, and of its owner, by the write that changes them. */
type Places = Record<Kind, number | undefined>;

type Watch = (room: Strict.Room, list: number) => () => Places | undefined;

/** The result opens the query of a list. What that returns tells what the query shows, if it is complete. */
function watchWith({ children, parent, query, table, topic }: typeof Strict): Watch {
  const value = z.custom<Value>();
  const issues = topic(TOPIC, { keep: 'latest', value, indexes: INDEXES });
  const people = table(issues, 'people', { value, ...TABLES.people });
  const comments = table(issues, 'comments', { value, ...TABLES.comments });
  return (room, list) => {
    const newest = query(room, issues, {
      index: 'byList',
      where: { list },
      order: 'desc',
      limit: LIMIT,
      with: {
        owner: parent(people, 'owner'),
        latest: children(comments, { index: 'byIssue', order: 'desc', limit: LIMIT }),
      },
    });
    newest.subscribe(() => {});
    return () => {
      const { rows, isComplete, error } = newest.getSnapshot();
      if (error) throw error;
      if (!isComplete) return undefined;
      const { value, related } = rows[0]!;
      return {
        'a new row': value.place,
        'a new child': related.latest[0]?.value.place,
        'a changed parent': related.owner?.value.place,
      };
    };
  };
}

class Side {
  readonly side: string;
  readonly #queries: number;
  readonly #server: RowsServer;
  readonly #clients: { close(): Promise<void> }[] = [];
  /** The next two are by list. */
  readonly #shown: ReturnType<Watch>[] = [];
  readonly #newestIssues: string[] = [];
  #written = 0;
  #visited = 0;

  constructor(context: Context, queries: number) {
    this.side = `${queries.toLocaleString('en')} open`;
    this.#queries = queries;
    this.#server = new RowsServer(
      { ...context, folder: join(context.folder, `${queries}`) },
      'written',
    );
  }

  async start(): Promise<void> {
    await this.#server.start(INDEXES, TABLES);
    const issue: Kind[] = ['a new row', 'a new child'];
    const kinds: Kind[] = ['a changed parent', ...issue, ...issue, ...issue];
    for (const kind of kinds)
      for (let first = 0; first < LISTS; first += ROWS_AT_ONCE)
        await this.#server.write(
          Array.from({ length: ROWS_AT_ONCE }, (_, at) => this.#rowOf(kind, first + at)),
        );

    const installed = createRequire(COMMAND);
    const { connect } = installed('odradek') as typeof Odradek;
    const watch = watchWith(installed('odradek/app') as typeof Strict);
    for (let user = 0; user < USERS; user++) {
      const rooms = `ws://127.0.0.1:${this.#server.port}/bus`;
      const client = await connect({ rooms, credentials: async () => `user${user}` });
      this.#clients.push(client);
      for (let list = user; list < this.#queries; list += USERS)
        this.#shown[list] = watch(client.room(ROOM), list);
      await until(() => this.#shown.every((shown, list) => list % USERS !== user || shown()));
    }
  }

  /** In microseconds for each write. It includes the time until all pages show the writes. */
  async measure(kind: Kind): Promise<number> {
    const lists = Array.from(
      { length: WRITES_PER_TURN },
      () => (this.#visited++ * STRIDE) % this.#queries,
    );
    const firstPlace = this.#written;
    const { cpuMs } = await costOf(this.#server, async () => {
      for (const list of lists) await this.#server.write([this.#rowOf(kind, list)]);
      await until(() =>
        lists.every((list, at) => this.#shown[list]!()?.[kind] === firstPlace + at),
      );
    });
    return (1000 * cpuMs) / WRITES_PER_TURN;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.#server.kill();
  }

  #rowOf(kind: Kind, list: number): Row {
    const place = this.#written++;
    const owner = `owner-${list}`;
    const text = ''.padEnd(200, `text ${place} `);
    const row = { room: ROOM, author: 'writer', key: `${place}` };
    switch (kind) {
      case 'a new row':
        this.#newestIssues[list] = row.key;
        return { ...row, value: { list, place, owner, text } };
      case 'a new child':
        return {
          ...row,
          table: 'comments',
          value: { issue: this.#newestIssues[list], place, text },
        };
      case 'a changed parent':
        return { ...row, table: 'people', key: owner, value: { place, text } };
    }
  }
}

export async function openRelations(context: Context): Promise<Measurement[]> {
  const sides = [new Side(context, USERS), new Side(context, LISTS)];
  const results = KINDS.map((kind) => ({
    kind,
    bySide: sides.map(({ side }) => ({ side, samples: [] as number[] })),
  }));
  try {
    for (const side of sides) await side.start();
    for (let turn = -WARMUP_TURNS; turn < TURNS; turn++)
      for (const { kind, bySide } of results)
        for (const [at, side] of sides.entries()) {
          const sample = await side.measure(kind);
          if (turn >= 0) bySide[at]!.samples.push(sample);
        }
  } finally {
    for (const side of sides) await side.stop();
  }
  return results
    .flatMap(({ kind, bySide }) =>
      compare(`open queries with relations: ${kind}, CPU time`, 'µs', bySide),
    )
    .map((it) => ({ ...it, rounds: TURNS }));
}
