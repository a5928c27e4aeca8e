// `npm test` runs the checks, the unit tests, the simulations and one journey for each part of the product. It needs
// only Node, npm and git. `npm run test:system` runs all other test files (suites.mjs).
//
// --part N: of the most expensive tests (long-tests.mjs), runs only part N.
import { parseArguments } from './arguments.mjs';
import { CHEAP_CHECKS } from './cheap-checks.mjs';
import { BUILDS, runSuite, vitest } from './run-suite.mjs';
import { findWholeChromium } from './setup/programs.mjs';
import { print, script } from './stages.mjs';
import { BROWSER_JOURNEYS, JOURNEYS, PROJECTS } from './suites.mjs';

const UNIT_SHARDS = 3;

const { part } = parseArguments({ options: { part: { type: 'string', default: 'all' } } }).values;
const hasBrowser = findWholeChromium() !== undefined;
const { journeys, unit } = PROJECTS.portable;

// The journeys often wait, and the other jobs never do. These are short, so that both cores have work until the end.
const jobs = [
  vitest(journeys, ...JOURNEYS, ...(hasBrowser ? BROWSER_JOURNEYS : [])),
  ...Array.from({ length: UNIT_SHARDS }, (_, at) =>
    vitest(unit, `--shard=${at + 1}/${UNIT_SHARDS}`),
  ),
  script('simulate-stage.mjs', '--jobs', '1'),
];
await runSuite('portable', part, [...CHEAP_CHECKS, BUILDS, ['tests, simulation', jobs, 2]]);

if (!hasBrowser)
  print(`
not run: the demo and an offline page, because no Chromium, Chrome or Edge was found.
TEST_CHROMIUM can name one in another place.`);
print(`
\`npm run test:system\` adds all other tests: three browsers, the console, the templates, Postgres, TLS, other
clients, full disks, and the data of earlier versions. It names the programs that it needs.`);
