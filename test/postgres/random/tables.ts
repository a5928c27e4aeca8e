/** The app's tables and triggers, how they are followed, and what the rooms must then have. */
import { postgres } from '@odradek/postgres';
import type pg from 'pg';
import { TEAMS, UNLUCKY, topics } from './app.ts';

/** So many transactions overlap. Each changes only the rows whose id has its remainder. */
export const LANES = 3;
export const ACCOUNTS_PER_TEAM = 3 * LANES;

/** More than a batch of the log takes. Their ids are negative. */
const PAYEES = 1100;
/** The second transaction takes the payer's row out of the first, if both are in one round. */
export const PAYROLL: string = [0, -1]
  .map(
    (half) => `begin;
    update accounts set balance = balance + case id when 0 then -${PAYEES / 2} else 1 end
    where id = 0 or (id < 0 and id % 2 = ${half}); commit`,
  )
  .join(';');

export const TABLES = `
create table accounts (id int primary key, team int, balance int);
insert into accounts select id, id / ${ACCOUNTS_PER_TEAM}, 0
from generate_series(0, ${TEAMS * ACCOUNTS_PER_TEAM - 1}) as id;
insert into accounts select -id, 0, 0 from generate_series(1, ${PAYEES}) as id;

create table projects (id int primary key, team int);
insert into projects select id, id % ${TEAMS} from generate_series(0, 5) as id;
create table issues (
  id int primary key deferrable, project int references projects on update cascade on delete cascade,
  team int, n int not null, title text, due timestamptz, big bigint,
  edits int not null default 0, echo int, late int
);
insert into issues (id, project, team, n) select id, id, team, id + 1 from projects;

create table cards (id int, shard int, team int, n int, primary key (id, shard)) partition by list (shard);
create table cards0 partition of cards for values in (0);
create table cards1 partition of cards for values in (1);
create table cards2 (n int, team int, shard int not null, id int not null);
alter table cards attach partition cards2 for values in (2);

create table labels (id int primary key, slug text unique deferrable, team int, n int, at timestamptz);

create function count_edit() returns trigger language plpgsql as $$ begin
  new.edits := old.edits + 1;
  return case when new.n <> 7 or old.n = 7 then new end;
end $$;
create trigger count_edit before update on issues for each row execute function count_edit();
create function copy_points() returns trigger language plpgsql as $$ begin
  execute format('update %I set %I = n where id = $1', tg_table_name, tg_argv[0]) using new.id;
  return null;
end $$;
-- Triggers fire in the order of their names.
create trigger "A" after insert on issues for each row execute function copy_points('echo');
create trigger z after update of n on issues for each row execute function copy_points('echo');
create constraint trigger late after insert or update of n on issues initially deferred
  for each row execute function copy_points('late');
`;

/** What migrations and deploys have made of the tables and the options. */
export class Layout {
  title = 'title';
  labelsId = 'id';
  labels = 'labels';
  extra: string | undefined;
  shards = [0, 1, 2];
  cardRooms = 'team';
  cardPrefix = '';
  /** Issues with so many points are in no team's room. */
  secret = 1;
  hasOwners = true;
  /** The kinds of changes that have been deployed. */
  readonly deployed = new Set<string>();
}

/** A script makes each kind of change once. A repetition may bring back what was hidden, so it takes a migration. */
export async function deploy(
  pool: pg.Pool,
  layout: Layout,
  table?: keyof typeof topics,
  change = 'the first',
): Promise<void> {
  const db = postgres(pool);
  const isRepeated = layout.deployed.has(change);
  layout.deployed.add(change);
  const syncTable = async (...call: Parameters<typeof db.syncTable>): Promise<unknown> =>
    isRepeated ? pool.query(await db.sql.syncTable(...call)) : db.syncTable(...call);
  const room = "'team/' || team";
  const steps = {
    accounts: () => syncTable('accounts', { topic: topics.accounts, room }),
    labels: () => syncTable('labels', { topic: topics.labels, room, key: 'slug' }),
    cards: () =>
      syncTable('cards', {
        topic: topics.cards,
        room: `'${layout.cardRooms}/' || team`,
        key: `'${layout.cardPrefix}' || id`,
      }),
    async issues() {
      await syncTable('issues', {
        topic: topics.issues,
        room: `(select 'team/' || p.team from projects p where p.id = project and n <> ${layout.secret})`,
        value: `jsonb_build_object('points', n, 'title', ${layout.title}, 'due', due, 'big', big,
          'share', 100 / n, 'triggered', array[edits, echo, late])`,
      });
      const owners = { topic: topics.issues, name: 'owners' };
      const value = "jsonb_build_object('points', n)";
      if (layout.hasOwners)
        await syncTable('issues', { ...owners, room: "'user/' || team", value });
      else await db.unsyncTable('issues', owners);
    },
  };
  for (const step of table ? [steps[table]] : Object.values(steps)) await step();
}

/** By `TOPIC ROOM KEY`. It reads plain columns, and uses none of the expressions above. */
export async function expectedRows(
  pool: pg.Pool,
  layout: Layout,
): Promise<Record<string, unknown>> {
  const rowsOf = async (table: string): Promise<pg.QueryResultRow[]> =>
    (await pool.query(`table ${table}`)).rows;
  const timeOf = (date: Date | null): string | null =>
    date && date.toISOString().replace('.000Z', '+00:00');
  const expected: Record<string, unknown> = {};
  const show = (rooms: string, team: unknown, key: unknown, value: unknown): void => {
    if (typeof team === 'number') expected[`${rooms}/${team} ${key}`] = value;
  };
  for (const row of await rowsOf('accounts')) show('accounts team', row['team'], row['id'], row);
  for (const row of await rowsOf('cards'))
    show(`cards ${layout.cardRooms}`, row['team'], layout.cardPrefix + row['id'], row);
  for (const row of await rowsOf('labels'))
    show('labels team', row['team'], row['slug'], { ...row, at: timeOf(row['at']) });
  const teams = new Map((await rowsOf('projects')).map(({ id, team }) => [id, team]));
  for (const { id, project, team, n, due, big, edits, echo, late, ...rest } of await rowsOf(
    'issues',
  )) {
    if (n === UNLUCKY) continue;
    if (layout.hasOwners) show('issues user', team, id, { points: n });
    if (n === 0 || n === layout.secret) continue;
    show('issues team', teams.get(project), id, {
      ...{ points: n, title: rest[layout.title], due: timeOf(due), big },
      ...{ share: Math.trunc(100 / n), triggered: [edits, echo, late] },
    });
  }
  return expected;
}
