// Type-checks packages and runs their unit tests, to find out whether a change has broken them:
//
// npm run check [-- package... | --since REV] [--all]
//
// If no packages are named, it checks those that have changed since REV (by default HEAD). --all includes the slow unit
// tests. The exit code is 1 if a check fails, and 2 for invalid arguments.
import { parseArguments } from './arguments.mjs';
import { areas, changedPaths } from './check/areas.mjs';
import { skippedTests } from './check/slow-tests.mjs';
import { checkTypes, projectsOf, sourceProjects } from './check/types.mjs';
import { runUnitTests } from './check/unit-tests.mjs';

const startedMs = performance.now();
const { values, positionals } = parseArguments({
  options: { since: { type: 'string' }, all: { type: 'boolean', default: false } },
  allowPositionals: true,
});
const since = values.since ?? 'HEAD';
const changed = readChanges();
const chosen = choose();
const names = chosen.map(({ name }) => name).join(', ');
const projects = chosen.flatMap(({ projects: own, folder }) => own ?? projectsOf(folder));
const withTests = chosen.filter(({ hasUnitTests }) => hasUnitTests);

const results = await Promise.all([types(), unitTests()]);
const ok = results.every(Boolean);
print(`${ok ? 'passed' : 'FAILED'} in ${secondsSince(startedMs)}`);
process.exitCode = ok ? 0 : 1;

/**
 * Checks the types of the packages first, and then the types of the packages that use them. If the first check fails,
 * the second check is skipped, because it would report the same errors again.
 */
async function types() {
  if (projects.length === 0) return true;
  return (
    (await typesOf(`types: ${names}`, projects, `npx tsc --build ${projects.join(' ')}`)) &&
    (await typesOf(`types of packages that use ${names}`, sourceProjects(), 'npm run typecheck'))
  );
}

async function typesOf(what, checked, repeat) {
  const sinceMs = performance.now();
  const result = await checkTypes(checked);
  report(result.ok, `${what} (${secondsSince(sinceMs)})`);
  if (!result.ok) print(`${result.output}again: ${repeat}`);
  return result.ok;
}

async function unitTests() {
  if (withTests.length === 0) return true;
  const skipped = values.all ? [] : skippedTests(withTests, changed);
  const sinceMs = performance.now();
  const { ok: passed, count, output, repeat } = await runUnitTests(withTests, skipped);
  const of = withTests.map(({ name }) => name).join(', ');
  report(passed, `unit tests: ${of}, ${count} tests (${secondsSince(sinceMs)})`);
  if (!passed) print([output, ...repeat.map((command) => `again: ${command}`)].join('\n'));
  if (skipped.length > 0) print('skipped the slow unit tests. The option --all includes them');
  return passed;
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
  if (found.length === 0) {
    print(`no package has changed since ${since}. To check a package anyway: npm run check -- log`);
    process.exit(0);
  }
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

function print(text) {
  process.stdout.write(`${text}\n`);
}

function secondsSince(ms) {
  return `${((performance.now() - ms) / 1000).toFixed(1)} s`;
}
