/**
 * Erases what one author has written. Everything is decided before anything is changed. In each room the rows are written
 * before the mark, so that repeating a broken erasure finds the rest.
 */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { UnclearOwnership } from '../../app/unclear-ownership.ts';
import { splitName, storedKeyOf } from '../../queries/tables.ts';
import { ownerOf } from '../log/change-marks.ts';
import { topicOfFailure, type StoredFailure } from '../log/handler-rows.ts';
import type { Services } from '../services.ts';
import type { AuthorErasure, EraseOptions } from './api.ts';
import type { EraseFilesOfOwner } from './attachments.ts';
import { beginInDatabases, type Remaining } from './databases.ts';
import { eraseFromFiles } from './files.ts';
import { eraseGivenOfAuthor, type ErasedRows } from './given-versions.ts';
import { ownedFileLister } from './listed-files.ts';
import {
  erasePartition,
  type ErasedPartition,
  type Findings,
  type PartitionErasure,
} from './partition-erasure.ts';
import {
  UNTIL_FILES_RUN,
  UNTIL_STORE_IS_OWN,
  hasHadFiles,
  lacksItsFiles,
  ownedFilePostponer,
  type PostponeFilesOfOwner,
} from './postponed-files.ts';
import { eraseReadMarkers } from './read-markers.ts';
import { noteSearched } from './replaced-rows.ts';
import { judgeRow, type RowPolicy } from './row-judge.ts';
import type { EraseStores } from './stores.ts';
import { atPartition, type Call, type InPartition } from '../peers/calls/api.ts';
import { inSteps } from './steps.ts';
import { eraseErrors } from './stored-errors.ts';
import { Overtaken, type ErasureOfAuthor, type UnfinishedErasures } from './unfinished.ts';
import { noteErasure } from '../log/history.ts';
import { noteRowErasure } from '../log/lost-versions.ts';

const OPTIONS: OptionTable<EraseOptions> = {
  except: 'any',
  rows: 'any',
  dryRun: 'any',
  '*': 'refused',
};
const NAMED_MAX = 20;
const DOUBTS = {
  sets: 'is part of a shared document',
  shared: 'was also written by others',
  mutated: 'was written by a mutation',
  compacted: 'may have lost its first versions to compaction',
};

interface Parts {
  readonly services: Services;
  readonly eraseStores: EraseStores;
  /** Undefined in an app without files. */
  readonly eraseFiles: EraseFilesOfOwner | undefined;
  readonly listFiles: (owner: string) => Promise<void>;
  readonly postponeFiles: PostponeFilesOfOwner;
  readonly erase: Call<PartitionErasure, ErasedPartition | undefined>;
  readonly whenErased: Call<InPartition, void>;
  readonly writeAt: Call<
    InPartition & { readonly offset: number },
    { readonly owner: string | null; readonly key: string | null } | undefined
  >;
}

/** Its owner waits for `decide`. Only the first decision counts. */
interface Plan extends Findings, InPartition {
  decide(isApproved: boolean): void;
  readonly done: Promise<ErasedPartition | undefined>;
}

type LastOffsets = ErasureOfAuthor['lastOffsets'];

/** Comes when everything is decided. It calls `carryOutAll`, unless the erasure is no longer wanted. */
type Begin = (
  erasure: ErasureOfAuthor,
  carryOutAll: () => Promise<AuthorErasure>,
) => Promise<AuthorErasure>;

export interface AuthorEraser {
  erase(author: string, options: EraseOptions): Promise<AuthorErasure>;
  finish(erasure: ErasureOfAuthor, isStillWanted: () => Promise<boolean>): Promise<unknown>;
}

export function authorEraser(
  services: Services,
  eraseStores: EraseStores,
  unfinished: UnfinishedErasures,
  eraseFiles?: EraseFilesOfOwner,
): AuthorEraser {
  const { logs, storeWaits } = services;
  const parts: Parts = {
    services,
    eraseStores,
    eraseFiles,
    listFiles: ownedFileLister(services),
    postponeFiles: ownedFilePostponer(services),
    erase: atPartition(services, 'erase author', (it) => erasePartition(services, it)),
    whenErased: atPartition(services, 'erase store', (it) =>
      storeWaits.unlessDiskHangs(logs.logAt(it).partition.whenErased()),
    ),
    writeAt: atPartition(services, 'write at', async (it) => {
      const [record] = await logs.logAt(it).partition.readAll([it.offset]);
      return record && { owner: ownerOf(record), key: record.key };
    }),
  };
  const run = (
    author: string,
    options: EraseOptions,
    begin: Begin,
    upTo?: LastOffsets,
  ): Promise<AuthorErasure> => {
    const plans: Plan[] = [];
    return eraseAuthor(parts, plans, author, options, begin, upTo).finally(() => {
      for (const plan of plans) plan.decide(false);
    });
  };
  return {
    erase: (author, options) =>
      run(author, options, (erasure, carryOutAll) => unfinished.during(erasure, carryOutAll)),
    async finish({ author, except, rows, lastOffsets }, isStillWanted) {
      if (rows === undefined)
        throw new Error('a function decides about its rows: call eraseAuthor again');
      const begin: Begin = async (now, carryOutAll) => {
        if (!(await isStillWanted())) return { isErased: false, records: 0, remaining: [] };
        // Only a peer of an earlier release plans to erase newer records.
        if (Object.entries(now.lastOffsets).some(([at, last]) => last > (lastOffsets[at] ?? -1)))
          throw new Overtaken('the author has written since: call eraseAuthor again to erase all');
        return carryOutAll();
      };
      return run(author, { except, rows }, begin, lastOffsets);
    },
  };
}

async function eraseAuthor(
  parts: Parts,
  plans: Plan[],
  author: string,
  options: EraseOptions,
  begin: Begin,
  upTo: LastOffsets | undefined,
): Promise<AuthorErasure> {
  const { services } = parts;
  if (typeof author !== 'string' || author === '')
    throw new RangeError('eraseAuthor takes the id of a user, as a string');
  const topics = await services.otherTopics.followAll();
  const { spared, policies } = checkedOptions(services, topics, options);
  const chosen = topics.filter((topic) => !spared.includes(topic));
  const topicsOfRows = chosen.filter((topic) => services.logs.hasRows(topic));
  const databases =
    options.dryRun || upTo !== undefined
      ? undefined
      : await beginInDatabases(services, { author, except: spared, topicsOfRows });
  for (const place of chosen.flatMap((topic) => services.logs.allPartitionsOf(topic)))
    plans.push(await planOf(parts, place, author, policies, upTo));
  checkTables(services, plans, policies);
  const records = plans.reduce((sum, plan) => sum + plan.records, 0);
  const compacted = [...new Set(plans.flatMap((it) => (it.mayHaveLostVersions ? it.topic : [])))];
  const doubts = compacted.length > 0 && { compacted };
  if (options.dryRun) {
    const rows = plans.flatMap((plan) => plan.rows.map(({ row, action }) => ({ ...row, action })));
    return { isErased: false, records, remaining: unlinkedRows(plans), rows, ...doubts };
  }
  rejectUnclear(plans);
  const hasFunctions = [...policies.values()].some((policy) => typeof policy === 'function');
  const rows = hasFunctions ? undefined : (Object.fromEntries(policies) as ErasureOfAuthor['rows']);
  const lastOffsets = Object.fromEntries(
    plans
      .filter((it) => it.records > 0)
      .map((it) => [`${it.topic}/${it.partition}`, it.lastOffset]),
  );
  const erasure: ErasureOfAuthor = { type: 'author', author, except: spared, rows, lastOffsets };
  const inDatabases = (await databases?.erase()) ?? [];
  return begin(erasure, async () => {
    const { copies, ...left } = await eraseEverywhere(parts, erasure, chosen, plans, policies);
    const remaining = [...left.remaining, ...unlinkedRows(plans), ...inDatabases];
    return {
      isErased: remaining.length === 0,
      records,
      remaining,
      ...(copies.length > 0 && { copies }),
      ...doubts,
    };
  });
}

async function eraseEverywhere(
  parts: Parts,
  { author, except: spared }: ErasureOfAuthor,
  chosen: readonly string[],
  plans: readonly Plan[],
  policies: ReadonlyMap<string, RowPolicy>,
): Promise<{ readonly remaining: readonly Remaining[]; readonly copies: readonly string[] }> {
  const { services } = parts;
  await inSteps(chosen, (topic) => noteErasure(services.logs, topic, author));
  const keptRows = [...policies.keys()].filter((name) => policies.get(name) === 'keep');
  await inSteps(
    chosen.filter((topic) => services.logs.hasRows(topic)),
    (topic) => noteRowErasure(services.logs, topic, author, keptRows),
  );
  if (await hasHadFiles(services)) await parts.listFiles(author);

  const remaining: Remaining[] = [];
  for (const topic of chosen)
    remaining.push(...(await carryOut(parts, topic, plans)), ...shownEdits(topic, plans));
  const errors = await eraseErrors(
    services,
    (failure) =>
      !spared.includes(topicOfFailure(failure)) && mayQuote(parts, plans, author, failure),
  );
  const erasedRows = new Map(chosen.map((topic) => [topic, erasedRowsOf(plans, topic)]));
  const overtaken = plans.filter(({ newerAt }) => newerAt !== undefined);
  const isNewer = (topic: string, room: string, offset: number): boolean =>
    overtaken.some(
      (it) => it.topic === topic && offset >= it.newerAt! && services.logs.isInPartition(room, it),
    );
  const given = await eraseGivenOfAuthor(services, author, erasedRows, isNewer);
  const inState = errors + given + (await eraseReadMarkers(services, author, chosen));
  const { topic } = services.logs.state.partition.client;
  const until = inState > 0 ? await eraseFromFiles(services.cluster, topic, true) : undefined;
  if (until !== undefined) remaining.push({ topic, records: inState, until });
  const tables = [...policies.keys()].filter((name) => policies.get(name) !== 'erase');
  // Newer records keep their files.
  const kept = { topics: [...spared, ...overtaken.map((it) => it.topic)], tables };
  if (await lacksItsFiles(services)) {
    await parts.postponeFiles(author, kept);
    remaining.push({ topic: '(files)', records: 0, until: UNTIL_FILES_RUN });
  }
  const files = parts.eraseFiles && (await parts.eraseFiles(author, kept));
  if (files) {
    await parts.postponeFiles(author, kept);
    remaining.push({ topic: '(files)', records: files, until: UNTIL_STORE_IS_OWN });
  }
  // The stores come last, so that one that cannot be written leaves nothing in the log.
  const changed = plans.filter(({ keys }) => keys.size > 0);
  await inSteps(changed, (it) => parts.whenErased({ topic: it.topic, partition: it.partition }));
  if (inState > 0)
    await services.storeWaits.unlessDiskHangs(services.logs.state.partition.whenErased());
  const { copies, ...unreached } = await parts.eraseStores({ except: spared });
  remaining.push(...unreached.remaining);
  for (const path of copies)
    remaining.push({ topic: '(copies)', records: 0, until: `you delete the folder ${path}` });
  const open = new Set(remaining.map((it) => it.topic));
  await inSteps(open.has(topic) ? [] : plans, async (plan) => {
    const searched = plan.replaced?.searched;
    if (searched && !open.has(plan.topic)) await noteSearched(services, plan, searched);
  });
  if (overtaken.length > 0 && (await hasHadFiles(services)))
    throw new Overtaken(
      'the author has written since, so files that are in use stay: call eraseAuthor again to erase all',
    );
  return { remaining, copies };
}

function shownEdits(topic: string, plans: readonly Plan[]): Remaining[] {
  const events = plans.flatMap((plan) => (plan.topic === topic && plan.edited) || []);
  if (events.length === 0) return [];
  const names = events.slice(0, NAMED_MAX).map((it) => `offset ${it.offset} in ${it.room}`);
  const until = `you erase the events of others that the user has edited last: ${names.join(', ')}`;
  return [{ topic, records: events.length, until }];
}

function unlinkedRows(plans: readonly Plan[]): Remaining[] {
  const all = plans.flatMap((plan) => plan.unlinked ?? []);
  return [...new Set(all.map((it) => it.topic))].map((topic) => {
    const rows = all.filter((it) => it.topic === topic);
    const names = rows.slice(0, NAMED_MAX).map((it) => `${JSON.stringify(it.key)} in ${it.room}`);
    const until = `you delete the rows whose earlier authors a restore has lost, and erase again: ${names.join(', ')}`;
    return { topic, records: rows.length, until };
  });
}

function erasedRowsOf(plans: readonly Plan[], topic: string): ErasedRows {
  const byRoom = new Map<string, Map<string, number>>();
  for (const { rows, replaced } of plans.filter((plan) => plan.topic === topic)) {
    for (const [room, ends] of replaced?.rooms ?? []) byRoom.set(room, new Map(ends));
    for (const { row, action } of rows) {
      if (action === 'keep') continue;
      const [, table] = splitName(row.topic);
      const ends = byRoom.get(row.room) ?? new Map<string, number>();
      byRoom.set(row.room, ends.set(storedKeyOf(table, row.key), Infinity));
    }
  }
  return byRoom;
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
  checkOptions('eraseAuthor', options, OPTIONS);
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
    if (spared.includes(topic) || !logs.hasRows(topic))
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
  plans: readonly Plan[],
  policies: ReadonlyMap<string, RowPolicy>,
): void {
  for (const name of policies.keys()) {
    if (!name.includes('/') || app.tables?.has(name)) continue;
    if (!plans.some(({ rows }) => rows.some(({ row }) => row.topic === name)))
      throw new RangeError(`eraseAuthor: the app has no table ${name}`);
  }
}

function planOf(
  { services, erase }: Parts,
  place: InPartition,
  author: string,
  policies: ReadonlyMap<string, RowPolicy>,
  upTo: LastOffsets | undefined,
): Promise<Plan> {
  let decide: Plan['decide'];
  const decided = new Promise<boolean>((resolve) => (decide = resolve));
  return new Promise((resolve, reject) => {
    const done = erase({
      ...place,
      author,
      upTo: upTo && (upTo[`${place.topic}/${place.partition}`] ?? -1),
      policies: new Map(
        Array.from(policies, ([name, it]) => [name, typeof it === 'function' ? 'judge' : it]),
      ),
      judge: (it) => judgeRow(services, policies.get(it.row.topic)!, it),
      approve(findings) {
        resolve({ ...place, ...findings, decide, done });
        return decided;
      },
    });
    done.catch(reject);
  });
}

function rejectUnclear(plans: readonly Plan[]): void {
  const examples: Plan['rows'][number]['row'][] = [];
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
  { services: { cluster } }: Parts,
  topic: string,
  all: readonly Plan[],
): Promise<Remaining[]> {
  const plans = all.filter(
    (plan) => plan.topic === topic && (plan.keys.size > 0 || plan.hasSingles),
  );
  if (plans.length === 0) return [];
  let [records, needsRows, isSettled] = [0, false, true];
  for (const plan of plans) {
    plan.decide(true);
    const erased = (await plan.done)!;
    records += plan.records;
    needsRows ||= plan.hasResults || erased.hasPurgedRows;
    isSettled &&= erased.isSettled;
  }
  const until = await eraseFromFiles(
    cluster,
    topic,
    needsRows,
    plans.some((it) => it.hasSingles),
  );
  if (!isSettled)
    return [{ topic, records, until: 'you erase again, because others have just changed a row' }];
  return until === undefined ? [] : [{ topic, records, until }];
}

async function mayQuote(
  { services: { logs }, writeAt }: Parts,
  plans: readonly Plan[],
  author: string,
  failure: StoredFailure,
): Promise<boolean> {
  const { room, offset, authors } = failure;
  const plan = plans.find(
    (it) => it.topic === topicOfFailure(failure) && logs.isInPartition(room, it),
  );
  const isAuthored = (key: string | null | undefined): boolean =>
    plan?.keys.get(room)?.has(key ?? '') === true;
  if (authors !== undefined) return authors.includes(author) || isAuthored(failure.key);
  const record = plan && (await writeAt({ topic: plan.topic, partition: plan.partition, offset }));
  // Nobody knows any more whose write it was.
  return record === undefined || record.owner === author || isAuthored(record.key);
}
