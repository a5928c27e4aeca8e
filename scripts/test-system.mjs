// `npm run test:system` runs all test files that `npm test` does not (suites.mjs). It needs browsers and other programs.
//
// --install: installs Debian's packages for missing programs, as it does in CI.
// --built: tests the build that is there, such as that of `npm test`.
// --part N: of the most expensive tests (long-tests.mjs), runs only part N.
import { spawnSync } from 'node:child_process';
import { parseArguments } from './arguments.mjs';
import { BUILDS, runSuite, vitest } from './run-suite.mjs';
import { print, script } from './stages.mjs';
import { PROJECTS, WITH_LONE_TESTS } from './suites.mjs';

const { install, built, part } = parseArguments({
  options: {
    install: { type: 'boolean', default: false },
    built: { type: 'boolean', default: false },
    part: { type: 'string', default: 'all' },
  },
}).values;

const setup = script('setup.mjs', ...(install ? ['--install'] : []));
if (spawnSync(process.execPath, setup, { stdio: 'inherit' }).status !== 0) process.exit(1);

const { node, browsers } = PROJECTS.system;
const alone = ['--tags-filter=alone', '--no-file-parallelism', ...WITH_LONE_TESTS];
await runSuite('system', part, [
  ...(built ? [] : [BUILDS]),
  ['tests', [node, browsers].map((projects) => vitest(projects, '--tags-filter=!alone'))],
  ['tests that run alone', [vitest(['system', 'browser'], ...alone)]],
]);
if (!browsers.includes('webkit')) print('not run: the tests in WebKit, which need Linux');
