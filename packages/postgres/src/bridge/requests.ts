/** What the app can ask of a bridge. Each works on any server, whichever has the turn. */
import { splitName, type Changes } from '@odradek/rooms/bridges';
import { watchTables } from '../tables/watch.ts';
import type { ReconcileOptions, Reconciliation } from './api.ts';
import { bookkeeping, inTurn, texts } from './connection.ts';
import { RECHECKS, type Cursor, type Cursors, type Polled } from './cursors.ts';
import { isBulkRunning } from './partial-rounds.ts';
import type { Progress } from './progress.ts';
import { Reconciler } from './reconciler.ts';
import { reportOf, statusOf } from './status.ts';
import { renewNoteLimit } from './upkeep.ts';
import type { Worker } from './worker.ts';

const POLL_MS_MAX = 250;

export interface Request {
  readonly cursors: Cursors;
  readonly worker: Worker;
  readonly changes: Changes;
}

/** Resolves with the cursors of the topics, by default all. */
export async function caughtUp(
  { cursors, worker, changes }: Request,
  topics: readonly string[] = [RECHECKS, ...cursors.port.app.topics.keys()],
  onProgress?: ReconcileOptions['onProgress'],
): Promise<Cursor[]> {
  const { sql, port, log } = cursors;
  while (await renewNoteLimit(sql)) await changes.pause(POLL_MS_MAX);
  while ((await watchTables(sql, port.logger)) === 'blocked') await changes.pause(POLL_MS_MAX);
  while (await isBulkRunning(sql)) await changes.pause(POLL_MS_MAX);
  await cursors.guard.settle(cursors);
  while (topics.some((it) => cursors.guard.rollCall.isUndecided(it))) {
    await changes.pause(POLL_MS_MAX);
    await cursors.guard.settle(cursors);
  }
  // A round would hide whether a new incarnation of the database has lost something.
  await cursors.poll();
  const [position, first] = await sql.run<[number, Polled]>(
    inTurn('select odradek.collect(false)::text as answer', cursors.polling),
  );
  await cursors.verified(first);
  worker.wake();
  const goals = new Map(first.cursors.map(({ topic, goal }) => [topic, goal]));
  for (let pauseMs = 2; ; pauseMs = Math.min(POLL_MS_MAX, pauseMs * 1.3)) {
    checkOptions(cursors, topics);
    const asked = (await cursors.poll()).cursors.filter(({ topic }) => topics.includes(topic));
    // A restore can lower the goal.
    const due = asked.filter((it) => it.generation < Math.min(it.goal, goals.get(it.topic)!));
    for (const cursor of due) onProgress?.(reportOf(cursor));
    if (due.length === 0 && asked.every(({ change }) => change === null || change > position)) {
      await checkTables(cursors, topics);
      await Promise.all(topics.filter((it) => it !== RECHECKS).map((it) => log.sync(it)));
      return asked;
    }
    await changes.pause(pauseMs);
  }
}

function checkOptions({ guard }: Cursors, topics: readonly string[]): void {
  for (const topic of topics) {
    const problem = guard.problemOf(topic);
    if (problem !== undefined) throw new Error(`${topic} does not follow its tables: ${problem}`);
  }
}

async function checkTables(cursors: Cursors, topics: readonly string[]): Promise<void> {
  // Options that no server wants do not keep the rooms from following their tables.
  for (const { table, topic, problem } of (await statusOf(cursors, [])).tables)
    if (problem !== null && topics.includes(splitName(topic)[0]))
      throw new Error(`${table} cannot be followed: ${problem}`);
}

export async function reconcile(
  request: Request,
  { topic, dryRun, onProgress }: ReconcileOptions,
): Promise<Reconciliation[]> {
  const { cursors } = request;
  const targets = (await statusOf(cursors, [])).tables.map((it) => it.topic);
  const followed = new Set(targets.map((it) => splitName(it)[0]));
  const name = typeof topic === 'object' ? topic.name : topic;
  if (name !== undefined && !followed.has(name) && !targets.includes(name))
    throw new RangeError(`no table goes to a topic ${JSON.stringify(name)} of this app`);
  const topics = name === undefined ? [...followed].sort() : [splitName(name)[0]];
  if (!dryRun) {
    await cursors.sql.run(
      bookkeeping(cursors.requesting('it was asked for', `topic = any(${texts(topics)})`)),
    );
    return (await caughtUp(request, topics, onProgress)).map(({ report }) => report!);
  }
  await caughtUp(request, topics);
  const reports: Reconciliation[] = [];
  for (const each of topics) reports.push(await compare(request, each, onProgress));
  await checkTables(cursors, topics);
  return reports;
}

async function compare(
  { cursors, worker }: Request,
  topic: string,
  onProgress: ReconcileOptions['onProgress'],
): Promise<Reconciliation> {
  const reconciler = new Reconciler(cursors, worker.metrics, true);
  for (let progress: Progress | null = null; ;) {
    if (cursors.guard.hasNewDisputes) await cursors.guard.settle(cursors);
    checkOptions(cursors, [topic]);
    const cursor = (await cursors.poll()).cursors.find((it) => it.topic === topic)!;
    const before: Progress = reconciler.resume(cursor, progress);
    ({ progress } = await worker.step(() => reconciler.step(before, false)));
    if (progress.report.phase === 'done') return progress.report;
    // The bridge that has the turn would overtake it again.
    if (progress === before) await worker.takeTurn(cursors);
    onProgress?.(progress.report);
  }
}
