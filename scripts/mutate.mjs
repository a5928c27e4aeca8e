// Mutation testing of the code that keeps data from users who may not see it: views, digests, rechecks, rights, erasure.
//
// npm run mutate -- [--per-area 32] [--seed 1] [--seconds 20] [--jobs 1] [--survivors]
//
// A mutant is a bug of one expression or block, which Stryker generates. The script draws some mutants from each area
// (mutate/areas.mjs). For each it runs the tests that reach its code, the quickest first, until one fails. A mutant
// survives if none fails among --seconds worth of tests. With --survivors, mutants that the last run has noticed are
// not tried again, so the result is only a guide.
//
// The exit code is 1 if the tests notice fewer than nine in ten, or if mutate/harmless.mjs does not explain a survivor.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArguments } from './arguments.mjs';
import { HARMLESS } from './mutate/harmless.mjs';
import { plantMutants } from './mutate/mutants.mjs';
import { FOLDER, copyCheckout } from './mutate/scratch-copy.mjs';
import { runTests, surveyTests } from './mutate/test-runs.mjs';
import { print } from './stages.mjs';

const NOTICED_MIN = 0.9;
/** For each mutant, the test that has noticed it last. It runs first the next time. */
const NOTICERS_FILE = join(FOLDER, 'noticers.json');

const { values: given } = parseArguments({
  options: {
    'per-area': { type: 'string', default: '32' },
    seed: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '20' },
    jobs: { type: 'string', default: '1' },
    survivors: { type: 'boolean', default: false },
  },
});
for (const name of ['per-area', 'seconds', 'jobs'])
  if (!(Number(given[name]) >= 1)) throw new RangeError(`--${name} must be a number from 1`);

const { mutants, files, possibleCount } = await plantMutants(given.seed, Number(given['per-area']));
copyCheckout(files);
print(`${mutants.length} of ${possibleCount} possible mutants, with the seed ${given.seed}`);
const tests = await surveyTests();
/** @type {Record<string, import('./mutate/test-runs.mjs').TestName | null>} */
const noticers = existsSync(NOTICERS_FILE) ? JSON.parse(readFileSync(NOTICERS_FILE, 'utf8')) : {};

const left = mutants.filter(({ name }) => !given.survivors || !noticers[name]);
await Promise.all(Array.from({ length: Number(given.jobs) }, work));

// A test that fails when it runs without the others of its file would pass for one that has noticed a mutant.
const failure = await runTests(mutants.flatMap(({ name }) => noticers[name] ?? []));
if (failure !== undefined) throw new Error(`${failure.file} > ${failure.test} fails by itself`);

const survivors = mutants.filter(({ name }) => !noticers[name]);
const unexplained = survivors.filter(({ name }) => HARMLESS[name] === undefined);
for (const mutant of unexplained) print(`UNEXPLAINED  ${describe(mutant)}`);
for (const area of new Set(mutants.map((it) => it.area))) {
  const planted = mutants.filter((it) => it.area === area);
  print(`${area}: ${planted.filter(({ name }) => noticers[name]).length} of ${planted.length}`);
}
const noticedCount = mutants.length - survivors.length;
print(`the tests notice ${noticedCount} of ${mutants.length} mutants`);
print(`${survivors.length - unexplained.length} of ${survivors.length} survivors are harmless`);
process.exit(unexplained.length === 0 && noticedCount >= NOTICED_MIN * mutants.length ? 0 : 1);

/** @returns {Promise<void>} */
async function work() {
  for (let mutant = left.shift(); mutant !== undefined; mutant = left.shift()) {
    const last = noticers[mutant.name];
    const noticer =
      (last && (await runTests([last], mutant.id))) ??
      (await runTests(testsFor(mutant), mutant.id));
    noticers[mutant.name] = noticer ?? null;
    writeFileSync(NOTICERS_FILE, JSON.stringify(noticers, null, 2));
    print(
      noticer ? `noticed   ${mutant.name} by ${noticer.file}` : `survived  ${describe(mutant)}`,
    );
  }
}

/**
 * @param {import('./mutate/mutants.mjs').Mutant} mutant
 * @returns {import('./mutate/test-runs.mjs').TestName[]}
 */
function testsFor({ id }) {
  let leftMs = Number(given.seconds) * 1000;
  return tests
    .filter(({ reached }) => reached.includes(id))
    .toSorted((a, b) => a.durationMs - b.durationMs)
    .filter(({ durationMs }) => (leftMs -= durationMs) >= 0);
}

/**
 * @param {import('./mutate/mutants.mjs').Mutant} mutant
 * @returns {string}
 */
function describe({ name, file, line, original, replacement }) {
  const shortened = (text) => text.replaceAll(/\s+/g, ' ').slice(0, 100);
  return `${name} ${file}:${line}\n    ${shortened(original)}\n  → ${shortened(replacement)}`;
}
