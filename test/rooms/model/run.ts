/** Generates a list of operations from a seed, runs it on the model and on the product, and shrinks it if they differ. */
import { messageOf } from '@odradek/ports/errors';
import { SeededRandom, type NewStorage } from '@odradek/simulator/testing/rooms';
import * as fc from 'fast-check';
import { EVENTS } from './events.ts';
import { Model, ROOMS, USERS } from './model.ts';
import { misjudged } from './other-release.ts';
import { READERS, SHARED_READERS, type Reading } from './readers.ts';
import { REOPENED, withReopenedTimeline } from './reopening.ts';
import { LAYOUTS, Site, type SiteOptions } from './site.ts';
import { settle, type Operation, type Pair, type Step } from './step.ts';
import {
  BUFFER_BYTES,
  failWrites,
  findMissingFiles,
  killAServer,
  removeFiles,
} from './store-faults.ts';
import { OTHER_RELEASE, SHARED_LAYOUTS, TROUBLES, beginTrouble } from './troubles.ts';
import { CHANGES, FLAWS, WRITERS, writeWith } from './writers.ts';

const OPERATIONS_MAX = 70;
const SHRINKING_RUNS_MAX = 300;
/** A seed multiplies each weight by one of these. So it leaves some entries out, and lets a few meet each other often. */
const FACTORS = [0, 0, 0, 1, 1, 1, 4];
/** Reading costs more than writing, and reading after each operation would keep all caches warm. */
const COMPARED_SHARE = 0.3;
const KILLED_SHARE = 0.15;
const REMOVED_SHARE = 0.1;
const TROUBLED_SHARE = 0.3;
const REOPENED_SHARE = 0.15;
/** Besides the writers. The other operations need all servers, or stop some themselves. */
const TROUBLED = ['lost right', 'regained right', 'cancel in a race', 'online', 'reload'];
/** They outlast a few failed writes of a store. */
const ERASURES = ['erasure with a decision', 'deletion of the room'];
/** Besides the writers, they change the events of a room. */
const REWRITES = [...ERASURES, 'restore'];
/** Before each attempt to read. A reader may be late, as a handler is after a kill. */
const WAITS_MS = [200, 2000, 20_000];
/** They end every run, so that all that waits arrives and is compared. */
const REPAIRS = ['new version', 'online', 'online', 'handler that works again'];

const OPERATIONS: Readonly<Record<string, Operation>> = {
  ...Object.fromEntries(
    Object.entries(WRITERS).map(([name, writer]): [string, Operation] => [
      name,
      { weight: writer.weight, run: (step) => writeWith(writer, step) },
    ]),
  ),
  ...EVENTS,
};

/** All that `counts` can have. A reader counts when it has agreed on something that is not empty. */
export const ENTRIES: readonly string[] = [
  ...[OPERATIONS, CHANGES, FLAWS, LAYOUTS].flatMap((table) => Object.keys(table)),
  ...Object.keys(READERS).map((name) => `reader ${name}`),
  'compacted record',
  'lost frame',
  REOPENED,
];

/** What `counts` can have with `isShared` only. */
export const SHARED_ENTRIES: readonly string[] = [
  ...[SHARED_LAYOUTS, TROUBLES].flatMap((table) => Object.keys(table)),
  ...Object.keys(SHARED_READERS).map((name) => `reader ${name}`),
];

export interface RunOptions extends Pick<SiteOptions, 'seed' | 'print'> {
  readonly shrinks: boolean;
  /** Gets the report before shrinking, which can take longer than a test may run. */
  readonly onFirstFailure?: (report: string) => void;
  /** Whether the servers share the partitions, and have troubles. */
  readonly isShared?: boolean;
  /** With it the stores have faults. Without `newStorage` they are in memory. */
  readonly engine?: { readonly name: string; readonly newStorage?: NewStorage } | undefined;
  /** Whether some operations have a page that reopens its timeline. That changes the races on which the seeds of known bugs rely. */
  readonly reopens?: boolean;
  /** Runs only the operations with these numbers. */
  readonly only?: readonly number[] | undefined;
  /** Gets how often each of `ENTRIES` has run. */
  readonly counts?: Map<string, number>;
}

interface Run extends Pair {
  readonly hasStoreFaults: boolean;
  readonly reopens: boolean;
  readonly lines: string[];
  readonly ids: number[];
}

export interface Failure {
  readonly seed: number;
  /** The numbers of the operations that have led to it. */
  readonly steps: readonly number[];
  readonly report: string;
}

/** Resolves with undefined if the product agrees with the model. */
export async function runSeed(options: RunOptions): Promise<Failure | undefined> {
  const { seed, shrinks, isShared, engine, only, counts, print } = options;
  const random = new SeededRandom(seed, 'model');
  const layout = random.pick(
    Object.keys(isShared ? SHARED_LAYOUTS : LAYOUTS),
  ) as SiteOptions['layout'];
  const version = random.pick([1, 2] as const);
  const stores = engine
    ? { newStorage: engine.newStorage, memoryBytes: random.pick(BUFFER_BYTES) }
    : {};
  const count = (entry: string): void => void counts?.set(entry, (counts.get(entry) ?? 0) + 1);
  let runs = 0;
  let failure: Failure | undefined;

  const property = fc.asyncProperty(commandsOf(seed, only), async (commands) => {
    if (++runs > SHRINKING_RUNS_MAX) return;
    const [model, site] = [new Model(version), new Site({ seed, layout, version, stores, print })];
    const run: Run = {
      model,
      site,
      count,
      hasStoreFaults: engine !== undefined,
      reopens: options.reopens ?? false,
      lines: [],
      ids: [],
    };
    try {
      await site.start();
      model.backUp();
      await site.backUp();
      await settle(run);
      await fc.asyncModelRun(() => ({ model, real: run }), commands);
      await expectAgreement(run);
      for (const name of REPAIRS) await perform({ ...run, count() {} }, name, 0, seed);
      await expectAgreement(run);
      count(layout);
      if (USERS.some((user) => site.browser(user).cuts > 0)) count('lost frame');
    } catch (error) {
      const report = [
        `Seed ${seed}, with ${layout}, version ${version} and a backup of the empty rooms:`,
        ...run.lines,
        // After a violation each wait ends at once, so the error may be only its result.
        ...[site.world.violation ?? []].flat(),
        error instanceof Difference ? error.message : ((error as Error).stack ?? messageOf(error)),
        `Replay: ${isShared ? 'TEST_SHARED=1 ' : ''}${engine ? `TEST_ENGINE=${engine.name} ` : ''}TEST_SEED=${seed} TEST_STEPS=${run.ids.join()} npx vitest run --project system rooms/model/model`,
      ].join('\n');
      if (failure === undefined) options.onFirstFailure?.(report);
      failure = { seed, steps: run.ids, report };
      throw error;
    } finally {
      await site.closeStores();
    }
  });
  const parameters = { seed, numRuns: 1, plugins: [fc.unbiased()], endOnFailure: !shrinks };
  await fc.assert(property, parameters).catch((error: unknown) => {
    if (failure === undefined) throw error;
  });
  return failure;
}

function commandsOf(
  seed: number,
  only: RunOptions['only'],
): fc.Arbitrary<Iterable<fc.AsyncCommand<Model, Run>>> {
  const names = Object.entries(OPERATIONS).flatMap(([name, { weight }]) => {
    const factor = new SeededRandom(seed, name).pick(FACTORS);
    const isNeeded = name === 'page' || REPAIRS.includes(name);
    return Array.from({ length: weight * (isNeeded ? 1 : factor) }, () => name);
  });
  let generated = 0;
  const command = fc.constantFrom(...names).map((name): fc.AsyncCommand<Model, Run> => {
    const id = ++generated;
    return {
      check: () => only?.includes(id) ?? true,
      run: (_, run) => perform(run, name, id, seed),
      toString: () => name,
    };
  });
  return fc.commands([fc.noShrink(command)], { maxCommands: OPERATIONS_MAX, size: 'max' });
}

async function perform(run: Run, name: string, id: number, seed: number): Promise<void> {
  const { lines, ids, site } = run;
  const random = new SeededRandom(seed, `operation ${id}`);
  const at = lines.length;
  const say = (text: string): void => {
    lines[at] = `${lines[at] ?? `  ${id === 0 ? 'at the end,' : `#${id}`} ${name}:`} ${text}`;
    site.world.trace.add('model', lines[at]);
  };
  const [user, room] = [random.pick(USERS), ROOMS[random.happens(0.8) ? 0 : 1]];
  const isCompared = id > 0 && random.happens(COMPARED_SHARE);
  if (id > 0) ids.push(id);
  const step = { ...run, id, user, room, random, say };
  const faults = run.hasStoreFaults ? new SeededRandom(seed, `faults ${id}`) : undefined;
  if (name === 'stream') await findMissingFiles(run);
  const mayFail = name in WRITERS || name === 'kill' || ERASURES.includes(name);
  const endFailures = faults && mayFail ? failWrites(run, faults) : undefined;
  const troubles = new SeededRandom(seed, `troubles ${id}`);
  const mayBeTroubled = site.isShared && id > 0 && (name in WRITERS || TROUBLED.includes(name));
  const mayBeReopened = run.reopens && (name in WRITERS || REWRITES.includes(name));
  const isReopened = mayBeReopened && new SeededRandom(seed, `tab ${id}`).happens(REOPENED_SHARE);
  if (mayBeTroubled && troubles.happens(TROUBLED_SHARE)) await runInTrouble(name, step, troubles);
  else if (isReopened) await withReopenedTimeline(OPERATIONS[name]!, step);
  else await OPERATIONS[name]!.run(step);
  if (lines.length === at) return endFailures?.();
  run.count(name);
  run.count('operations');
  await settle(run);
  await endFailures?.();
  if (faults?.happens(KILLED_SHARE)) {
    await killAServer({ ...step, random: faults });
    await settle(run);
  }
  if (faults?.happens(REMOVED_SHARE)) removeFiles({ ...step, random: faults });
  if (isCompared) await expectAgreement(run);
}

async function runInTrouble(name: string, step: Step, random: SeededRandom): Promise<void> {
  const { model, site, say, count } = step;
  const pages = Array.from(site.browsers.values(), ({ page }) => page);
  site.index.mayRepeat = true;
  const trouble = await beginTrouble(site.world, pages, random, {
    otherRelease: () => site.appOf(model.version, true),
  });
  site.serverIndex = trouble.spared;
  site.isInTrouble = true;
  say(`(while ${trouble.machine} ${trouble.name})`);
  await OPERATIONS[name]!.run(step);
  await settle(step);
  const wrong = trouble.name === OTHER_RELEASE ? await misjudged(site, trouble.machine) : [];
  if (wrong.length > 0) throw new Difference(wrong.join('\n'));
  await trouble.end();
  site.isInTrouble = false;
  site.index.mayRepeat = false;
  count(trouble.name);
}

class Difference extends Error {}

async function expectAgreement(pair: Pair): Promise<void> {
  const { site } = pair;
  const { world } = site;
  for (const waitMs of WAITS_MS) {
    const visitor = site.newBrowser();
    await visitor.load(2);
    const readings = ROOMS.map((room) => ({
      ...pair,
      room,
      visitor,
      followed: visitor.follow(room, site.fail),
    }));
    await world.wait(waitMs);
    const differences = await world.result(differencesIn(readings));
    visitor.close();
    if (world.violation !== undefined) throw new Difference(world.violation);
    if (differences.length === 0) return;
    if (waitMs === WAITS_MS.at(-1)) throw new Difference(differences.join('\n'));
  }
}

/** The first of each reader. */
async function differencesIn(readings: readonly Reading[]): Promise<string[]> {
  const differences = new Map<string, string>();
  for (const reading of readings)
    for (const [name, read] of Object.entries({
      ...READERS,
      ...(reading.site.isShared && SHARED_READERS),
    }))
      for await (const { of, product, model } of read(reading)) {
        const [got, expected] = [product, model].map((lines) => lines.join('; ') || 'nothing');
        if (got === expected && !['nothing', '0'].includes(got!)) reading.count(`reader ${name}`);
        if (got === expected || differences.has(name)) continue;
        differences.set(
          name,
          `${name} differs in ${reading.room}, for ${of}\n  product: ${got!.slice(0, 1000)}\n  model:   ${expected}`,
        );
      }
  return [...differences.values()];
}
