/** Makes random statements, none of which can fail or wait for another lane. */
import type { SeededRandom } from '../../../packages/simulator/src/seeded-random.ts';
import { TEAMS } from './app.ts';
import { ACCOUNTS_PER_TEAM, LANES, type Layout } from './tables.ts';

const SETTINGS = [
  "timezone = 'Asia/Kathmandu'",
  "timezone = 'America/St_Johns'",
  "datestyle = 'German, DMY'",
  'extra_float_digits = -3',
];

export class Statements {
  readonly #random: SeededRandom;
  readonly #layout: Layout;
  #ids = 100;

  constructor(random: SeededRandom, layout: Layout) {
    this.#random = random;
    this.#layout = layout;
  }

  newId(lane = 0): number {
    return LANES * ++this.#ids + lane;
  }

  /** Statements that belong together. */
  ofLane(lane: number): string[] {
    const random = this.#random;
    const { title, labels, labelsId, shards } = this.#layout;
    const [table, id] = random.pick([
      ['issues', 'id'],
      ['cards', 'id'],
      [labels, labelsId],
    ] as const);
    const [fresh, n, shard] = [this.newId(lane), random.below(10), random.pick(shards)];
    const team = random.below(8) === 0 ? 'null' : random.below(TEAMS);
    const time = `'2030-01-1${n} 12:00'`;
    const text = `$$${random.pick(['a', 'ü "\\', "it's 🙂"])}${fresh}$$`;
    const some = (from: string, column = 'id', count = 1): string =>
      `${column} in (select ${column} from ${from} where ${column} % ${LANES} = ${lane} order by md5(${column} || '/${fresh}') limit ${count})`;
    const project = `(select id from projects order by md5(id || '/${fresh}') limit 1)`;
    const swap = (from: string, by: string, column: string): string =>
      `with two as (select * from ${from} where ${some(from, by, 2)})
      update ${from} t set ${column} = two.${column} from two where two.${by} <> t.${by} and t.${by} in (select ${by} from two)`;
    const first = random.below(TEAMS) * ACCOUNTS_PER_TEAM + lane;
    const transfer = ['-', '+'].map(
      (sign) =>
        `update accounts set balance = balance ${sign} ${fresh} where id = ${first + LANES * random.below(3)}`,
    );
    const inserts = [
      `insert into issues (id, project, team, n, ${title}, due, big) values (${fresh}, ${project}, ${team}, ${n}, ${text}, ${time}, 1234567890123456789 + ${fresh})`,
      `insert into ${random.pick(['cards', `cards${shard}`])} (id, shard, team, n) values (${fresh}, ${shard}, ${team}, ${n})`,
      `insert into ${labels} (${labelsId}, slug, team, n, at) values (${fresh}, ${text}, ${team}, ${n}, ${time})`,
    ];
    const chosen = random.pick<string | string[]>([
      transfer,
      transfer,
      transfer,
      inserts,
      ...inserts,
      `update ${table} set n = ${n} where ${some(table, id)}`,
      `update ${table} set n = ${n} where ${some(table, id, 4)}`,
      `update ${table} set team = ${team} where ${some(table, id, 2)}`,
      `update ${table} set ${id} = ${fresh} where ${some(table, id)}`,
      `delete from ${table} where ${some(table, id)}`,
      `update issues set project = ${project}, due = ${time} where ${some('issues')}`,
      `update projects set team = ${team} where ${some('projects')}`,
      `update cards set shard = ${shard} where ${some('cards', 'id', 2)}`,
      `update ${labels} set slug = ${text} where ${some(labels, labelsId)}`,
      swap('issues', 'id', 'id'),
      swap(labels, labelsId, 'slug'),
      `set local ${random.pick(SETTINGS)}`,
    ]);
    return [chosen].flat();
  }

  /** It reaches the rows of all lanes. */
  cascade(): string {
    const fresh = this.newId(this.#random.below(LANES));
    const one = `id = (select id from projects order by md5(id || '/${fresh}') limit 1)`;
    return this.#random.pick([
      `update projects set id = ${fresh} where ${one}`,
      `delete from projects where ${one}; insert into projects values (${fresh}, 0)`,
    ]);
  }
}
