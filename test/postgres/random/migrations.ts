/** DDL and deploys, by the topic that they concern. Only one that changes options calls `syncTable`. */
import type pg from 'pg';
import type { SeededRandom } from '../../../packages/simulator/src/seeded-random.ts';
import { TEAMS } from './app.ts';
import type { Statements } from './statements.ts';
import { deploy, type Layout } from './tables.ts';
import type { Writers } from './writers.ts';

interface Parts {
  readonly pool: pg.Pool;
  readonly random: SeededRandom;
  readonly layout: Layout;
  readonly statements: Statements;
  readonly writers: Writers;
}

export type Steps = Readonly<Record<string, () => Promise<void>>>;

export const migrationsOf = (parts: Parts): Steps[] => [
  ofIssues(parts),
  ofCards(parts),
  ofLabels(parts),
];

/** `syncTable` refuses new options while an expression fails on a row. */
const MEND_ISSUES = 'update issues set n = 9 where n = 0';

const ofIssues = ({ pool, random, layout, statements, writers }: Parts): Steps => ({
  async 'rename a column of an expression'() {
    const title = `title${statements.newId()}`;
    await writers.alone(`alter table issues rename ${layout.title} to ${title}`);
    layout.title = title;
    await writers.work(20);
    await writers.alone(MEND_ISSUES);
    await deploy(pool, layout, 'issues', 'title');
  },
  'drop and add a column of an expression': () =>
    writers.alone('alter table issues drop big; alter table issues add big bigint'),
  'retype a column of an expression': () =>
    writers.alone(
      `alter table issues alter ${layout.title} type ${random.pick(['text', 'varchar'])} using ${layout.title} || '!'`,
    ),
  'rewrite the parents': () =>
    writers.alone(
      `alter table projects alter team type ${random.pick(['int', 'smallint'])} using (team + 1) % ${TEAMS}`,
    ),
  'truncate the parents': () =>
    writers.alone(
      `truncate projects cascade; insert into projects select id, id % ${TEAMS} from generate_series(0, 5) as id`,
    ),
  async 'make other issues private'() {
    await writers.alone(MEND_ISSUES);
    layout.secret = (layout.secret % 4) + 1;
    return deploy(pool, layout, 'issues', 'secret');
  },
  'end or begin the second audience'() {
    layout.hasOwners = !layout.hasOwners;
    return deploy(pool, layout, 'issues', 'owners');
  },
});

function ofCards({ pool, random, layout, statements, writers }: Parts): Steps {
  async function addShard(textOf: (shard: number) => string): Promise<void> {
    const shard = statements.newId();
    await writers.alone(textOf(shard));
    layout.shards.push(shard);
  }
  const create = (): Promise<void> =>
    addShard((shard) => `create table cards${shard} partition of cards for values in (${shard})`);
  async function remove(how: string): Promise<void> {
    if (layout.shards.length === 1) await create();
    await writers.alone(`${how} cards${layout.shards.shift()}`);
  }
  return {
    'create a partition': create,
    'attach a partition': () =>
      addShard(
        (shard) => `create table cards${shard} (like cards);
        insert into cards${shard} values (${shard}, ${shard}, 0, 1);
        alter table cards attach partition cards${shard} for values in (${shard})`,
      ),
    'detach a partition': () => remove('alter table cards detach partition'),
    'drop a partition': () => remove('drop table'),
    'change a partition while it is detached'() {
      const shard = random.pick(layout.shards);
      return writers.alone(`alter table cards detach partition cards${shard};
        update cards${shard} set n = n + 1;
        alter table cards attach partition cards${shard} for values in (${shard})`);
    },
    'truncate a partition': () => writers.alone(`truncate cards${layout.shards.at(-1)}`),
    'truncate all partitions': () => writers.alone('truncate cards'),
    'change rooms or keys'() {
      if (random.below(2) === 0) layout.cardPrefix += 'c';
      else layout.cardRooms = layout.cardRooms === 'team' ? 'user' : 'team';
      return deploy(pool, layout, 'cards', 'cards');
    },
  };
}

function ofLabels({ random, layout, statements, writers }: Parts): Steps {
  const replace = (ending: string): Promise<void> =>
    writers.alone(`create table successor (like labels including all);
      insert into successor select * from labels where n::int % 3 > 0;
      update successor set n = n::int + 1;
      ${ending}; alter table successor rename to labels`);
  return {
    async 'add or drop a column'() {
      const { extra } = layout;
      layout.extra = extra ? undefined : `"Extra ${statements.newId()}"`;
      await writers.alone(
        `alter table labels ${extra ? `drop ${extra}` : `add ${layout.extra} int default 4`}`,
      );
    },
    async 'rename the primary key'() {
      const id = `id${statements.newId()}`;
      await writers.alone(`alter table labels rename ${layout.labelsId} to ${id}`);
      layout.labelsId = id;
    },
    'retype a column': () =>
      writers.alone(`alter table labels alter n type ${random.pick(['text', 'int'])} using n::int`),
    async 'rename a table for a while'() {
      await writers.alone(`alter table labels rename to ${(layout.labels = 'tags')}`);
      await writers.work(30);
      await writers.alone(`alter table tags rename to ${(layout.labels = 'labels')}`);
    },
    'recreate a table': () => replace('drop table labels'),
    'swap tables': () => replace(`alter table labels rename to labels${statements.newId()}`),
    'truncate and refill': () =>
      writers.alone(`create temporary table kept on commit drop as select * from labels where n::int > 3;
        truncate labels; insert into labels table kept`),
  };
}
