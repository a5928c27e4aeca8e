// `npm run generate` writes the documentation that is generated from the code. This includes many pages in docs/ and
// the table of benchmark results in README.md. With --check, the script writes nothing, and fails if a page is missing,
// outdated or no longer needed.
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { apiCoverage } from './generate/api-coverage.mjs';
import { apiReference } from './generate/api-reference.mjs';
import { benchmarks } from './generate/benchmarks.mjs';
import { command } from './generate/command.mjs';
import { configuration } from './generate/configuration.mjs';
import { edgeFigures } from './generate/edge-figures.mjs';
import { importTable } from './generate/import-table.mjs';
import { machineOf } from './generate/lifecycle.mjs';
import { machineComments } from './generate/machine-comments.mjs';
import { metricsTable } from './generate/metrics.mjs';
import { betweenMarks, queriesTable, withFigures } from './generate/readme-figures.mjs';
import { loadSources } from './generate/load.mjs';
import { sizing } from './generate/sizing.mjs';
import { sourceTables } from './generate/source-tables.mjs';
import { sqliteThread } from './generate/sqlite-thread.mjs';
import { statechart } from './generate/statechart.mjs';
import { zookeeperTests } from './generate/zookeeper-tests.mjs';
import { filesBelow, packageFolders, root } from './tree.mjs';

const machineFiles = packageFolders()
  .flatMap((folder) => [...filesBelow(join(folder, 'src'))])
  .filter((path) => path.endsWith('.machine.ts'))
  .map((path) => relative(root, path));

const pages = await makePages();
const stale = process.argv.includes('--check') ? findStale() : write();
if (stale.length > 0) {
  process.stderr.write(
    `${stale.map((name) => `${name} is outdated`).join('\n')}\nupdate with: npm run generate\n`,
  );
  process.exit(1);
}

async function makePages() {
  const [config, broker, gateway, cli, ...machineModules] = await loadSources([
    'packages/broker/src/config/index.ts',
    'packages/broker/src/parts/handlers.ts',
    'packages/broker/src/gateway/served-apis.ts',
    'packages/cli/src/program.ts',
    ...machineFiles,
  ]);
  const made = new Map([
    ['docs/reference/configuration.md', configuration(config)],
    ['docs/reference/api-coverage.md', apiCoverage(broker.handlers, gateway.servedApis)],
    ['docs/reference/command.md', command(cli)],
    ['docs/reference/zookeeper-tests.md', zookeeperTests(recordOf('kazoo'), recordOf('curator'))],
    sqliteThread(),
    ...(await apiReference()),
  ]);
  const measurements = linesIn('benchmarks.jsonl');
  const edge = JSON.parse(figuresIn('edge.json'));
  made.set('docs/reference/benchmarks.md', benchmarks(measurements, edge['billed rows']));
  made.set('README.md', withFigures(readFileSync(join(root, 'README.md'), 'utf8'), measurements));
  const { packages, features, headers, limits } = await sourceTables();
  const inPlace = {
    'docs/start/comparison.md': { figures: queriesTable(measurements) },
    'docs/operating/production.md': { figures: sizing(measurements) },
    'docs/operating/upgrading.md': { features },
    'docs/reference/edge.md': { figures: edgeFigures(edge) },
    'docs/reference/metrics.md': { metrics: metricsTable(linesIn('metrics.jsonl')) },
    'docs/reference/rooms.md': { headers, limits },
    'docs/internals/architecture.md': { packages, figures: importTable() },
  };
  for (const [name, parts] of Object.entries(inPlace)) {
    let page = readFileSync(join(root, name), 'utf8');
    for (const [part, text] of Object.entries(parts)) page = betweenMarks(page, text, part);
    made.set(name, page);
  }
  for (const [index, module] of machineModules.entries()) {
    const source = machineFiles[index];
    const machines = Object.values(module).flatMap(machinesIn);
    if (machines.length === 0) throw new Error(`${source} exports no machine`);
    const comments = machineComments(join(root, source));
    for (const machine of machines)
      made.set(
        `docs/internals/machines/${machine.root.key}.md`,
        statechart(machine, source, comments),
      );
  }
  return made;
}

function figuresIn(name) {
  return readFileSync(join(root, 'scripts/generate/figures', name), 'utf8');
}

/**
 * @param {string} name a file with one JSON object in each line
 * @returns {object[]}
 */
function linesIn(name) {
  return figuresIn(name)
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

function recordOf(suite) {
  return JSON.parse(figuresIn(`zookeeper-${suite}.json`));
}

/**
 * Returns a list with the exported state machine, or an empty list if the export is something else. A state machine is
 * an XState machine or a table (packages/client/src/machines/lifecycle.ts).
 */
function machinesIn(exported) {
  if (exported?.root?.machine !== undefined) return [exported];
  return exported?.states === undefined ? [] : [machineOf(exported)];
}

/** Returns the generated pages whose state machine or entry point was removed. */
function leftOver() {
  return ['docs/internals/machines', 'docs/reference/api']
    .filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) => readdirSync(join(root, folder)).map((name) => `${folder}/${name}`))
    .filter((name) => !pages.has(name));
}

function findStale() {
  const differs = ([name, text]) =>
    !existsSync(join(root, name)) || readFileSync(join(root, name), 'utf8') !== text;
  return [...[...pages].filter(differs).map(([name]) => name), ...leftOver()];
}

function write() {
  for (const [name, text] of pages) {
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  for (const name of leftOver()) rmSync(join(root, name));
  return [];
}
