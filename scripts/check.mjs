// Finds out quickly whether a change has broken something. It runs the cheap checks of `npm test` for the whole project
// (cheap-checks.mjs), the unit tests of some packages, and the unit tests elsewhere that use these packages directly:
//
// npm run check [-- package... | --since REV] [--all]
//
// If no packages are named, it tests those that have changed since REV (by default HEAD). --all adds the slow unit
// tests, and all others that load a changed file. At the end it lists the covering tests that it has not run. The exit
// code is 1 if a check fails, and 2 for invalid arguments.
import { parseArguments } from './arguments.mjs';
import { CHEAP_CHECKS } from './cheap-checks.mjs';
import { areas, changedPaths } from './check/areas.mjs';
import { countByFolder, coveringTests, isTest } from './check/covering-tests.mjs';
import { readImports } from './check/imports.mjs';
import { slowAmong } from './check/slow-tests.mjs';
import { runUnitTests } from './check/unit-tests.mjs';
import { print, runStages, secondsSince } from './stages.mjs';

const startedMs = performance.now();
const { values, positionals } = parseArguments({
  options: { since: { type: 'string' }, all: { type: 'boolean', default: false } },
  allowPositionals: true,
});
const since = values.since ?? 'HEAD';
const changed = readChanges();
const withTests = choose();

const results = await Promise.all([cheapChecks(), unitTests()]);
const ok = results.every(Boolean);
print(`${ok ? 'passed' : 'FAILED'} in ${secondsSince(startedMs)} s`);
process.exitCode = ok ? 0 : 1;

async function cheapChecks() {
  const stages = await runStages(CHEAP_CHECKS, { isQuiet: true });
  for (const { summary } of stages) print(summary);
  return stages.at(-1).passed;
}

async function unitTests() {
  if (withTests.length === 0) return true;
  const imports = readImports();
  // A package that is named counts as changed in all its files.
  const changedFiles = positionals.length > 0 ? [] : changed;
  const { direct, indirect, system } = coveringTests(imports, withTests, changedFiles);
  const folders = withTests.map(({ folder }) => `${folder}/`);
  const own = [...imports.keys()].filter(
    (path) => isTest(path) && folders.some((folder) => path.startsWith(folder)),
  );
  const others = values.all ? [...direct, ...indirect] : direct;
  const chosen = [...own, ...others];
  const slow = values.all ? [] : slowAmong(chosen, changed);

  const sinceMs = performance.now();
  const { ok: passed, count, output, repeat } = await runUnitTests([...folders, ...others], slow);
  const of = countByFolder(chosen.filter((test) => !slow.includes(test))) || 'none';
  report(passed, `unit tests: ${of}, ${count} tests (${secondsSince(sinceMs)} s)`);
  if (!passed) print([output, ...repeat.map((command) => `again: ${command}`)].join('\n'));
  reportNotRun('slow unit tests', slow, 'add --all');
  reportNotRun('other unit tests that load the change', values.all ? [] : indirect, 'add --all');
  reportNotRun('system tests', system, 'npx vitest run FOLDER, after npm run build');
  return passed;
}

function reportNotRun(kind, tests, remedy) {
  if (tests.length > 0) print(`not run: ${kind} (${remedy}): ${countByFolder(tests)}`);
}

function choose() {
  const known = areas();
  const unknown = positionals.filter((name) => !known.some((area) => area.name === name));
  if (unknown.length > 0)
    refuse(
      `unknown package ${unknown.join(', ')}. Use some of ${known.map((it) => it.name).join(', ')}`,
    );
  if (positionals.length > 0) return known.filter(({ name }) => positionals.includes(name));
  const found = known.filter(({ folder }) => changed.some((path) => path.startsWith(`${folder}/`)));
  if (found.length === 0)
    print(`no package has changed since ${since}. To test a package anyway: npm run check -- log`);
  return found;
}

function readChanges() {
  try {
    return changedPaths(since);
  } catch (error) {
    return refuse(error.message);
  }
}

function refuse(message) {
  process.stderr.write(`check: ${message}\n`);
  process.exit(2);
}

function report(passed, text) {
  print(`${passed ? 'ok  ' : 'FAIL'}  ${text}`);
}
