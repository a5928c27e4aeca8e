/** Measures whether a write that touches one query costs more while many others are open in its room. */
import { join } from 'node:path';
import { selectionOf } from '../../packages/rooms/src/queries/selection.ts';
import { headOf, nameOf } from '../../packages/rooms/src/queries/virtual-topic.ts';
import { HandMadePage } from '../rooms/hosting/hand-made-page.ts';
import { until } from '../support/until.ts';
import { compare, type Context, type Measurement } from './measurement.ts';
import { TOPIC, rowOf, type Row } from './rows-data.ts';
import { RowsServer } from './rows-sides.ts';
import { costOf } from './usage.ts';

const ROOM = 'lists';
const DESCRIBED = { name: TOPIC, keep: 'latest', indexes: { byList: ['list', 'place'] } };
const LISTS = 10_000;
const LIMIT = 2;
const USERS = 100;
const ROWS_AT_ONCE = 200;
const TURNS = 20;
const WARMUP_TURNS = 10;
const WRITES_PER_TURN = 300;
/** It shares no factor with the number of the lists, so the writes go through all of them. */
const STRIDE = 7919;

class Side {
  readonly side: string;
  readonly samples: number[] = [];
  readonly #queries: number;
  readonly #server: RowsServer;
  readonly #pages: HandMadePage[] = [];
  #written = 0;

  constructor(context: Context, queries: number) {
    this.side = `${queries.toLocaleString('en')} open`;
    this.#queries = queries;
    this.#server = new RowsServer(
      { ...context, folder: join(context.folder, `${queries}`) },
      'written',
    );
  }

  async start(): Promise<void> {
    await this.#server.start(DESCRIBED.indexes);
    while (this.#written < (LIMIT + 1) * LISTS)
      await this.#server.write(Array.from({ length: ROWS_AT_ONCE }, () => this.#nextRow(LISTS)));
    for (let user = 0; user < USERS; user++) {
      const page = await HandMadePage.open(`ws://127.0.0.1:${this.#server.port}/bus`);
      this.#pages.push(page);
      await page.hello({ token: `user${user}` });
      await page.join(ROOM);
      const names = [headOf(TOPIC)];
      for (let list = user; list < this.#queries; list += USERS)
        names.push(
          nameOf(
            TOPIC,
            selectionOf(DESCRIBED, { index: 'byList', where: { list }, order: 'desc' }, LIMIT),
          ),
        );
      const ids = names.map((topic) =>
        page.request({ type: 'follow', room: ROOM, topic, changes: true, views: true }),
      );
      for (const id of ids) await page.next(['live'], { id });
    }
  }

  /** In microseconds for each write. */
  async measure(): Promise<number> {
    for (const { records } of this.#pages) records.clear();
    const write = (): Promise<void> => this.#server.write([this.#nextRow(this.#queries)]);
    const { cpuMs } = await costOf(this.#server, write, WRITES_PER_TURN);
    const arrived = (): unknown[] =>
      this.#pages
        .flatMap(({ records }) => [...records.values()].flat())
        .filter(({ key, value }) => key && value);
    await until(() => arrived().length === WRITES_PER_TURN);
    return 1000 * cpuMs;
  }

  async stop(): Promise<void> {
    for (const page of this.#pages) page.socket.terminate();
    await this.#server.kill();
  }

  #nextRow(lists: number): Row {
    const place = this.#written++;
    const row = rowOf(0);
    return {
      ...row,
      room: ROOM,
      key: `${place}`,
      value: { ...row.value, list: (place * STRIDE) % lists, place },
    };
  }
}

export async function openQueries(context: Context): Promise<Measurement[]> {
  const sides = [new Side(context, USERS), new Side(context, LISTS)];
  try {
    for (const side of sides) await side.start();
    for (let turn = -WARMUP_TURNS; turn < TURNS; turn++)
      for (const side of sides) {
        const sample = await side.measure();
        if (turn >= 0) side.samples.push(sample);
      }
    const name = 'open queries: a write that touches one, CPU time';
    return compare(name, 'µs', sides).map((it) => ({ ...it, rounds: TURNS }));
  } finally {
    for (const side of sides) await side.stop();
  }
}
