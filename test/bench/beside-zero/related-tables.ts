/** The data of the scenario `relations-beside-zero`: issues with labels, owners and comments. */
import type pg from 'pg';
import type { Task } from './servers.ts';

export const COMMENTS_PER_ISSUE = 5;
const PEOPLE = 1000;

/** Odradek indexes a list in the row. Zero cannot filter by the items of a list, so it gets a table of pairs. */
const LABELS = {
  odradek: {
    create: 'alter table issues add column labels text[]',
    ofNewIssues: `insert into issues select * from fresh order by created`,
    hasLabel: `'label1' = any (labels)`,
  },
  zero: {
    create: `create table labels (issue text, label text, primary key (issue, label));
      create index on labels (label, issue)`,
    ofNewIssues: `, pairs as (insert into labels select id, unnest(labels) from fresh)
      insert into issues select id, state, votes, owner, created, title from fresh order by created`,
    hasLabel: `exists (select from labels where issue = issues.id and label = 'label1')`,
  },
} as const;

/** Every fifth issue is open. Each has 2 of 20 labels, and the comments go to random issues. */
export const tablesOf = ({ side, rows }: Task): string => `
  create table people (id text primary key, name text not null);
  create table issues (id text primary key, state text not null, votes int not null, owner text not null,
    created int not null, title text not null);
  create table comments (id text primary key, issue text not null, created int not null, text text not null);
  ${LABELS[side].create};
  select setseed(0);
  create temp table phrases as
    select p, left(string_agg((string_to_array(
      'login crash button slow export search mobile invoice empty wrong after before page list mail user', ' '
    ))[1 + floor(random() * 16)], ' '), 100) words
    from generate_series(0, 10006) p, generate_series(1, 25) group by p;
  insert into people select 'user' || n, 'Person ' || n from generate_series(0, ${PEOPLE - 1}) n;
  with fresh as (
    select 'issue' || n id, case n % 5 when 0 then 'open' else 'done' end state, 0 votes, 'user' || floor(random() * ${PEOPLE}) "owner",
      n created, words title, array['label' || floor(random() * 10), 'label' || 10 + floor(random() * 10)] labels
    from (select * from generate_series(1, ${rows}) n join phrases on p = n % 10007 order by n) numbered)
    ${LABELS[side].ofNewIssues};
  insert into comments
    select 'comment' || n, 'issue' || 1 + floor(random() * ${rows}), n, words
    from generate_series(1, ${COMMENTS_PER_ISSUE * rows}) n join phrases on p = n * 31 % 9973 order by n;
  create index on issues (state, created desc, id);
  create index on issues (owner);
  create index on comments (issue, created desc, id);
  analyze`;

export interface Expected {
  readonly ids: readonly string[];
  /** As apps/related/probe.js renders it. */
  readonly text: string;
}

/** What the page must show, by plain SQL. */
export async function expectedIn(sql: pg.Client, { side }: Task): Promise<Expected> {
  const { rows } = await sql.query<{ id: string; line: string }>(`
    select id, concat_ws(' ', id, votes, title, (select name from people where id = owner),
      (select string_agg(text, ' ' order by created desc)
        from (select * from comments where issue = issues.id order by created desc limit 3) latest)) line
    from issues where state = 'open' and ${LABELS[side].hasLabel} order by created desc limit 50`);
  if (rows.length < 50) throw new Error(`only ${rows.length} issues match, and the page needs 50`);
  return { ids: rows.map(({ id }) => id), text: rows.map(({ line }) => line).join('\n') };
}

/** Each gives the SQL of its nth change, which concerns the page. `id` is that of a shown issue. */
export const changesOf = ({
  side,
  rows,
}: Task): Record<string, (n: number, id: string) => string> => ({
  'a changed issue': (n, id) => `update issues set votes = ${n} where id = '${id}'`,
  'a new comment': (n, id) =>
    `insert into comments values ('late${n}', '${id}', ${COMMENTS_PER_ISSUE * rows + n}, 'Comment ${n}')`,
  'a new issue': (n) => `
    with fresh as (select 'late${n}' id, 'open' state, 0 votes, 'user${n % PEOPLE}' "owner", ${rows + n} created,
      'Issue ${n}' title, array['label1', 'label10'] labels)
    ${LABELS[side].ofNewIssues}`,
});
