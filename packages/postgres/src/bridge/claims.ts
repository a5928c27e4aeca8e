/**
 * What each log tells the others about the options that it wants. Its *claims* are stored as the `report` of its cursor of
 * rechecks, which has no other use for that column.
 */
import type { Queryable } from '../pool.ts';
import { cursorsOfLog, cursorsOfTopic } from '../schema/newest.ts';
import { IS_RUNNING, NOW_MS } from '../tables/calls.ts';
import { definitionsWhere } from '../tables/declarations.ts';
import type { Declaration, StoredDefinition } from '../tables/declarations.ts';
import { BY_MIGRATION, type AudienceKey } from '../tables/audience.ts';
import { TABLE } from '../tables/fingerprint.ts';
import type { Shape } from '../tables/parts.ts';
import { bookkeeping, json, texts, type ReservedConnection } from './connection.ts';
import type { Shapes, Shown } from './history.ts';

const OTHER_LOGS_MAX = 100;

/** What the claims need of `Cursors`. */
export interface OwnRows {
  readonly sql: ReservedConnection;
  readonly topics: readonly string[];
  readonly own: string;
  readonly lockedRechecks: string;
  updating(changes: string, condition: string): string;
}

/** The audiences of a topic that a log's rooms show. */
export interface Accepted extends Shown {
  /** Counts the changes. */
  readonly revision: number;
}

/** An audience whose options in the claims are those of a migration, for which no server has made the same call. */
export interface Migrated extends AudienceKey {
  /** When the migration ran. */
  readonly atMs: number;
}

export interface Claims {
  /** When the log first had claims. The lowest is that of the *senior* log, which is production. */
  readonly sinceMs: number;
  /** The latest declarations of its servers. */
  readonly topics: Readonly<Record<string, Declaration>>;
  /** Earlier versions lack this. */
  readonly accepted?: Readonly<Record<string, Accepted>>;
  /** By topic: when each open question of roll-call.ts was asked. */
  readonly questions?: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** Earlier versions lack this. */
  readonly unadopted?: readonly Migrated[];
}

export interface OtherLog extends Claims {
  /** The topics that a running bridge of it follows. */
  readonly running: readonly string[];
}

export interface Survey {
  readonly nowMs: number;
  readonly stored: readonly StoredDefinition[];
  readonly own: Claims | null;
  readonly others: readonly OtherLog[];
  /** The topics that a running bridge of another log follows without making claims, as those of release 0.3.0 do. */
  readonly followedInSilence: readonly string[];
  /** The topics whose last change was a migration. One that release 0.3.0 has written leaves no other sign. */
  readonly migrated: readonly string[];
  readonly shapes: readonly [table: string, Shape][];
}

/** A topic can have the name of a property of all objects. */
export const entryOf = <T>(
  byTopic: Readonly<Record<string, T>> | undefined,
  topic: string,
): T | undefined => (byTopic && Object.hasOwn(byTopic, topic) ? byTopic[topic] : undefined);

/** The logs that came before `sinceMs`, and follow the topic now. */
export const seniorsOf = ({ others }: Survey, sinceMs: number, topic: string): OtherLog[] =>
  others.filter((other) => other.sinceMs < sinceMs && other.running.includes(topic));

export const shapesOf = (survey: Survey): Shapes => new Map(survey.shapes);

/** A query for a `Survey`. The condition `own` selects the cursors of the log that asks. */
export function surveying(own: string, topics: readonly string[]): string {
  const otherLogs = `${cursorsOfTopic("''")} as other`;
  const running = `select topic from ${cursorsOfLog('other.log', texts(topics))} as it where ${IS_RUNNING}`;
  return `select json_build_object(
    'nowMs', ${NOW_MS},
    'stored', ${definitionsWhere(`topic = any(${texts(topics)})`)},
    'own', (select report from ${cursorsOfTopic("''")} as it where ${own}),
    'others', array(
      select report::jsonb || jsonb_build_object('running', array(${running}))
      from ${otherLogs} where not (${own}) and report is not null
      order by seen_at desc limit ${OTHER_LOGS_MAX}
    ),
    'followedInSilence', array(
      select distinct unnest(array(${running})) from ${otherLogs} where not (${own}) and report is null
    ),
    'migrated', array(
      select topic from odradek.topics where topic = any(${texts(topics)}) and reason like '%: ${BY_MIGRATION}'
    ),
    'shapes', array(
      select json_build_array(table_name, json_build_object('name', relname, 'columns', array(
        select attname from pg_attribute where attrelid = pg_class.oid and attnum > 0 and not attisdropped
      )))
      from odradek.audiences as audience join pg_class on pg_class.oid = ${TABLE} where topic = any(${texts(topics)})
    )
  )::text as answer`;
}

export async function surveyOf({ sql, own, topics }: OwnRows): Promise<Survey> {
  const [survey] = await sql.run<[Survey]>(bookkeeping(surveying(own, topics)));
  return survey;
}

/** Reads the log's declaration for a topic, and keeps all servers from publishing another until the transaction of `sql` ends. */
export async function lockDeclaration(
  sql: Queryable,
  { lockedRechecks }: OwnRows,
  topic: string,
): Promise<Declaration | undefined> {
  const { rows } = await sql.query<{ claims: string | null }>(
    `select report::text as claims from ${lockedRechecks} as it`,
  );
  const claims = JSON.parse(rows[0]?.claims ?? 'null') as Claims | null;
  return entryOf(claims?.topics, topic);
}

/** Resolves with false if another server of the log has been faster. The next survey has that server's claims. */
export async function publish(
  rows: OwnRows,
  before: Claims | null,
  claims: Claims,
): Promise<boolean> {
  const isUnchanged = `topic = '' and coalesce(report::jsonb, 'null') = ${json(before)}`;
  const updating = rows.updating(`report = ${json(claims)}`, isUnchanged);
  return (await rows.sql.run(bookkeeping(`${updating} returning 'true' as answer`))).length > 0;
}

export const storedOf = ({ stored }: Survey, topic: string): StoredDefinition[] =>
  stored.filter((it) => it.topic === topic);
