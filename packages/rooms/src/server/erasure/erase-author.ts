/**
 * Erases what one author has written. Everything is decided before anything is changed. In each room the rows are written
 * before the mark, so that repeating a broken erasure finds the rest.
 */
import type { Cluster } from '@odradek/client';
import { UnclearOwnership } from '../../app/unclear-ownership.ts';
import { splitName } from '../../queries/tables.ts';
import { ownerOf } from '../log/change-marks.ts';
import { topicOfFailure, type StoredFailure } from '../log/handler-rows.ts';
import type { Services } from '../services.ts';
import type { AuthorErasure, EraseOptions } from './api.ts';
import { eraseFromFiles, erasureMarks } from './files.ts';
import { RowPlan, type RowPolicy } from './row-plan.ts';
import { inSteps } from './steps.ts';
import { eraseErrors } from './stored-errors.ts';
import { surveyOf, type Survey } from './survey.ts';
import { noteErasure } from '../log/history.ts';

const OPTIONS = ['except', 'rows', 'dryRun'];
const SMALL_WRITES_PER_STEP = 500;
const DOUBTS = {
  sets: 'is part of a shared document',
  shared: 'was also written by others',
  mutated: 'was written by a mutation',
  compacted: 'may have lost its first versions to compaction',
};

interface TopicPlan {
  readonly topic: string;
  readonly surveys: readonly Survey[];
  readonly rows: readonly RowPlan[];
  readonly records: number;
}

type Remaining = AuthorErasure['remaining'][number];

export async function eraseAuthor(
  services: Services,
  cluster: Cluster,
  author: string,
  options: EraseOptions,
): Promise<AuthorErasure> {
  if (typeof author !== 'string' || author === '')
    throw new RangeError('eraseAuthor takes the id of a user, as a string');
  const topics = await services.otherTopics.followAll();
  const { spared, policies } = checkedOptions(services, topics, options);
  const plans: TopicPlan[] = [];
  for (const topic of topics)
    if (!spared.includes(topic)) plans.push(await planOf(services, topic, author, policies));
  checkTables(services, plans, policies);
  const records = plans.reduce((sum, plan) => sum + plan.records, 0);
  if (options.dryRun) {
    const rows = plans.flatMap((plan) => plan.rows.map(({ row, action }) => ({ ...row, action })));
    return { isErased: false, records, remaining: [], rows };
  }
  rejectUnclear(plans);
  await inSteps(plans, ({ topic }) =>
    noteErasure(services.logs, services.serverWriter, topic, author),
  );

  const remaining: Remaining[] = [];
  for (const plan of plans) remaining.push(...(await carryOut(services, cluster, plan)));
  const errors = await eraseErrors(
    services,
    (failure) =>
      !spared.includes(topicOfFailure(failure)) && mayQuote(services, plans, author, failure),
  );
  const { topic } = services.logs.state.partition.client;
  const until = errors > 0 ? await eraseFromFiles(cluster, topic, true) : undefined;
  if (until !== undefined) remaining.push({ topic, records: errors, until });
  return { isErased: remaining.length === 0, records, remaining };
}

/** A misspelt option would erase what it was meant to save. */
function checkedOptions(
  { app, logs }: Services,
  topics: readonly string[],
  options: EraseOptions,
): { readonly spared: readonly string[]; readonly policies: ReadonlyMap<string, RowPolicy> } {
  const invalid = (problem: string): RangeError => new RangeError(`eraseAuthor: ${problem}`);
  if (typeof options !== 'object' || options === null)
    throw invalid('the options must be an object such as { dryRun: true }');
  const { except = [], rows = {}, dryRun = false } = options;
  if (!Array.isArray(except)) throw invalid('`except` must be a list of topics');
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined) throw invalid(`\`${unknown}\` is unknown: use ${OPTIONS.join(', ')}`);
  if (typeof dryRun !== 'boolean') throw invalid('`dryRun` must be true or false');
  if (typeof rows !== 'object' || rows === null || Symbol.iterator in rows)
    throw invalid("`rows` must be an object such as { issues: 'keep' }");
  const spared = except.map((topic) => (typeof topic === 'string' ? topic : topic.name));
  const policies = new Map(Object.entries(rows));
  for (const name of spared)
    if (app.tables?.has(name))
      throw invalid(`\`except\` takes whole topics: use { rows: { '${name}': 'keep' } }`);
  for (const name of [...spared, ...Array.from(policies.keys(), (it) => splitName(it)[0])])
    if (!topics.includes(name))
      throw invalid(`the app has no topic ${name}: use ${topics.join(', ')}`);
  for (const [name, policy] of policies) {
    const [topic] = splitName(name);
    if (spared.includes(topic) || !logs.partitionsOf(topic)[0]!.partition.hasRows)
      throw invalid(`rows.${name} must name a topic of rows that is not in \`except\``);
    if (policy !== 'keep' && policy !== 'erase' && typeof policy !== 'function')
      throw invalid(`rows.${name} must be 'keep', 'erase' or a function`);
    if (policy === 'erase' && app.topics.get(name)?.hasSets)
      throw invalid(`rows.${name}: 'erase' would cut others' text: use 'keep', or delete the room`);
  }
  return { spared, policies };
}

/** Only its rows tell the table of another version from a misspelt name. */
function checkTables(
  { app }: Services,
  plans: readonly TopicPlan[],
  policies: ReadonlyMap<string, RowPolicy>,
): void {
  for (const name of policies.keys()) {
    if (!name.includes('/') || app.tables?.has(name)) continue;
    if (!plans.some(({ rows }) => rows.some(({ row }) => row.topic === name)))
      throw new RangeError(`eraseAuthor: the app has no table ${name}`);
  }
}

async function planOf(
  services: Services,
  topic: string,
  author: string,
  policies: ReadonlyMap<string, RowPolicy>,
): Promise<TopicPlan> {
  const surveys: Survey[] = [];
  for (const log of services.logs.partitionsOf(topic))
    surveys.push(await surveyOf(services, log, author));
  const rows: RowPlan[] = [];
  for (const survey of surveys)
    for (const [room, found] of survey.rooms)
      for (const key of found.rows.keys())
        rows.push(new RowPlan(services, survey, room, key, policies));
  await inSteps(rows, (row) => row.decide());
  return { topic, surveys, rows, records: surveys.reduce((sum, { records }) => sum + records, 0) };
}

function rejectUnclear(plans: readonly TopicPlan[]): void {
  const examples: RowPlan['row'][] = [];
  for (const { action, row } of plans.flatMap(({ rows }) => rows))
    if (action === 'unclear' && !examples.some(({ topic }) => topic === row.topic))
      examples.push(row);
  if (examples.length === 0) return;
  const topics = examples.map(({ topic }) => topic);
  const lines = [
    `nothing was erased, because rows of ${topics.join(', ')} may not be the user's alone:`,
    ...examples.map(
      ({ topic, room, key, doubt }) =>
        `- ${topic}: ${JSON.stringify(key)} in ${room} ${DOUBTS[doubt!]}`,
    ),
    `Say what becomes of them, as in { rows: { ${topics.map((it) => `'${it}': 'keep'`).join(', ')} } }.`,
    "A topic takes 'keep', 'erase', or a function that decides for each row. { dryRun: true } lists the rows.",
  ];
  throw new UnclearOwnership(lines.join('\n'), topics);
}

async function carryOut(
  { serverWriter }: Services,
  cluster: Cluster,
  { topic, surveys, rows, records }: TopicPlan,
): Promise<Remaining[]> {
  if (surveys.every(({ rooms }) => rooms.size === 0)) return [];
  // Their marks would take the evidence by which the next call finds the row.
  const unsettledRooms = new Set<string>();
  const step = rows.every(({ action }) => action === 'erase') ? SMALL_WRITES_PER_STEP : undefined;
  await inSteps(
    rows,
    async (plan) => (await plan.apply()) || unsettledRooms.add(plan.row.room),
    step,
  );
  let needsRows = surveys.some(({ hasResults }) => hasResults);
  for (const { log, author, end, rooms } of surveys) {
    // A later row has no tombstone, so it has to stay in the files.
    const before = log.partition.hasRows ? end : undefined;
    const settled = [...rooms].filter(([room]) => !unsettledRooms.has(room));
    needsRows ||= settled.some(([, { purged }]) => purged.size > 0);
    await inSteps(
      settled,
      async ([room, { purged }]) => {
        for (const mark of erasureMarks(before, purged))
          await serverWriter.append(log, { room, key: null, author }, mark);
      },
      SMALL_WRITES_PER_STEP,
    );
  }
  const until = await eraseFromFiles(cluster, topic, needsRows);
  await inSteps(surveys, async ({ log, rooms }) => rooms.size > 0 && log.partition.whenErased());
  if (unsettledRooms.size > 0)
    return [{ topic, records, until: 'you erase again, because others have just changed a row' }];
  return until === undefined ? [] : [{ topic, records, until }];
}

async function mayQuote(
  { logs }: Services,
  plans: readonly TopicPlan[],
  author: string,
  failure: StoredFailure,
): Promise<boolean> {
  const { room, offset, authors } = failure;
  const plan = plans.find(({ topic }) => topic === topicOfFailure(failure));
  const isAuthored = (key: string | null | undefined): boolean =>
    plan?.surveys.some(({ rooms }) => rooms.get(room)?.keys.has(key ?? '')) === true;
  if (authors !== undefined) return authors.includes(author) || isAuthored(failure.key);
  const [record] = plan ? await logs.of(plan.topic, room).partition.readAll([offset]) : [];
  // Nobody knows any more whose write it was.
  return record === undefined || ownerOf(record) === author || isAuthored(record.key);
}
