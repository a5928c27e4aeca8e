/** An issue tracker. Its rooms `log/*` keep their rows in the log, and its rooms `sql/*` in Postgres. */
import type { Postgres } from '@odradek/postgres';
import { defineApp, mutation, refuse, topic, type App, type Mutation } from '@odradek/rooms';
import type { RowsTopic } from '@odradek/rooms/strict';
import { z } from 'zod';

export interface Issue {
  readonly number: number;
  readonly place: number;
  readonly votes: number;
}

const schema = z.object({ number: z.number(), place: z.number(), votes: z.number().min(0) });
const issuesTopic = (name: string) =>
  topic(name, { keep: 'latest', value: schema }) as RowsTopic<Issue>;

export interface Board {
  readonly room: string;
  readonly issues: RowsTopic<Issue>;
  readonly create: Mutation<string, number, string>;
  readonly vote: Mutation<string, void, string>;
  readonly swap: Mutation<[string, string], void, [string, string]>;
}

function boardOf(kind: string): Board {
  const issues = issuesTopic(`${kind}-issues`);
  return {
    room: `${kind}/1`,
    issues,
    create: mutation(`${kind}.create`, {
      topic: issues,
      args: z.string(),
      async run(tx, id) {
        const number = (await tx.list()).size + 1;
        await tx.set(id, { number, place: number, votes: 0 });
        return number;
      },
    }),
    vote: mutation(`${kind}.vote`, {
      topic: issues,
      args: z.string(),
      async run(tx, id) {
        const issue = await tx.get(id);
        return issue ? tx.update(id, { votes: issue.votes + 1 }) : refuse('no such issue');
      },
    }),
    swap: mutation(`${kind}.swap`, {
      topic: issues,
      args: z.tuple([z.string(), z.string()]),
      async run(tx, [one, other]) {
        const [first, second] = [await tx.get(one), await tx.get(other)];
        if (!first || !second) return refuse('no such issue');
        await tx.update(one, { place: second.place });
        return tx.update(other, { place: first.place });
      },
    }),
  };
}

export const inLog = boardOf('log');
export const inSql = boardOf('sql');
export const news = topic('news', { keep: 'forever' });

export const TABLES = `
create table counters (team text primary key, last integer not null);
create table issues (
  id text primary key check (id <> 'forbidden'), team text not null, number integer not null,
  place integer not null, votes integer not null default 0,
  unique (team, number), constraint one_place unique (team, place) deferrable initially deferred
)`;

export const SYNCED = {
  topic: inSql.issues,
  room: "'sql/' || team",
  value: "jsonb_build_object('number', number, 'place', place, 'votes', votes)",
};

export function trackerApp(db: Postgres, ...more: Mutation[]): App {
  const create = db.mutation(inSql.create, async (tx, id) => {
    const { rows } = await tx.query<{ number: number }>(
      `with counted as (
         insert into counters values ($2, 1) on conflict (team) do update set last = counters.last + 1 returning last
       ) insert into issues select $1, $2, last, last from counted returning number`,
      [id, tx.params['id']],
    );
    return rows[0]!.number;
  });
  const vote = db.mutation(inSql.vote, async (tx, id) => {
    const { rowCount } = await tx.query('update issues set votes = votes + 1 where id = $1', [id]);
    return rowCount === 1 ? undefined : refuse('no such issue');
  });
  const swap = db.mutation(inSql.swap, async (tx, ids) => {
    const { rows } = await tx.query(
      'select place from issues where id = any($1) order by id for update',
      [ids],
    );
    const sum = Number(rows[0].place) + Number(rows[1].place);
    await tx.query('update issues set place = $2 - place where id = any($1)', [ids, sum]);
  });
  return defineApp({
    topics: [inLog.issues, inSql.issues, news],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'log/:id': { read: () => true, mutations: [inLog.create, inLog.vote, inLog.swap] },
      'sql/:id': { read: () => true, mutations: [create, vote, swap, ...more] },
    },
  });
}
