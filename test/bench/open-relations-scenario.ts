/** Measures whether a write that touches one query with relations costs more while many others are open in its room. */
import { join } from 'node:path';
import { children, parent, table, topic } from '@odradek/rooms';
import { planOf } from '../../packages/rooms/src/queries/relations/plan.ts';
import { chainOf, selectionOfChain } from '../../packages/rooms/src/queries/relations/steps.ts';
import { selectionOf } from '../../packages/rooms/src/queries/selection.ts';
import { headOf, nameOf } from '../../packages/rooms/src/queries/virtual-topic.ts';
import { HandMadePage } from '../rooms/hosting/hand-made-page.ts';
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

const issues = topic(TOPIC, { keep: 'latest', indexes: INDEXES });
const RELATIONS = {
  latest: children(table<{ issue: string; place: number }>(issues, 'comments', TABLES.comments), {
    index: 'byIssue',
    order: 'desc',
    limit: LIMIT,
  }),
  owner: parent(table(issues, 'people', TABLES.people), 'owner'),
};

/** What a page follows for the query of a list: its window and each relation, in the order of `KINDS`. */
function answersOf(list: number): string[] {
  const window = selectionOf(issues, { index: 'byList', where: { list }, order: 'desc' }, LIMIT);
  const { branches } = planOf(issues, window, RELATIONS);
  const related = branches.map((_, at) => selectionOfChain(chainOf(window, branches, at)));
  return [window, ...related].map((selection) => nameOf(TOPIC, selection));
}

class Side {
  readonly side: string;
  readonly #queries: number;
  readonly #server: RowsServer;
  readonly #pages: HandMadePage[] = [];
  /** By list, the ids under which its page follows the answers. */
  readonly #ids: number[][] = [];
  /** By list. */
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

    for (let user = 0; user < USERS; user++) {
      const page = await HandMadePage.open(`ws://127.0.0.1:${this.#server.port}/bus`);
      this.#pages.push(page);
      await page.hello({ token: `user${user}` });
      await page.join(ROOM);
      const follow = (name: string): number =>
        page.request({ type: 'follow', room: ROOM, topic: name, changes: true, views: true });
      const ids = [follow(headOf(TOPIC))];
      for (let list = user; list < this.#queries; list += USERS) {
        this.#ids[list] = answersOf(list).map(follow);
        ids.push(...this.#ids[list]!);
      }
      await page.until(
        () => page.received.filter(({ type }) => type === 'live').length === ids.length,
      );
    }
  }

  /** In microseconds for each write. It includes the time until the pages have got the rows. */
  async measure(kind: Kind): Promise<number> {
    const lists = Array.from(
      { length: WRITES_PER_TURN },
      () => (this.#visited++ * STRIDE) % this.#queries,
    );
    for (const { records } of this.#pages) records.clear();
    const firstPlace = this.#written;
    const hasArrived = (list: number, at: number): boolean =>
      this.#pages[list % USERS]!.records.get(this.#ids[list]![KINDS.indexOf(kind)]!)?.some(
        ({ value }) => (value as { place?: number } | null)?.place === firstPlace + at,
      ) === true;
    const { cpuMs } = await costOf(this.#server, async () => {
      for (const list of lists) await this.#server.write([this.#rowOf(kind, list)]);
      await until(() => lists.every(hasArrived));
    });
    return (1000 * cpuMs) / WRITES_PER_TURN;
  }

  async stop(): Promise<void> {
    for (const page of this.#pages) page.socket.terminate();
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
    for (const side of sides) {
      await side.start();
      context.progress(`   ${side.side}`);
    }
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
