/**
 * Runs the unmodified test suite of kazoo, a ZooKeeper client for Python, against either ZooKeeper or Odradek. The
 * suite runs in pytest, where a plugin (suite_plugin.py) points the tests at the servers under test.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { killOnExit } from '../../support/broker-process.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { apacheVersion } from '../ensemble-apache.ts';
import { ROOT } from '../ensemble.ts';
import { startControl } from './control.ts';
import { installKazoo, KAZOO_FOLDER, PYTHON } from './install.ts';
import type { Run, TestResult } from './results.ts';
import type { Side } from './sides.ts';

/** The limit in kazoo's own configuration of pytest, which is not installed with the tests. */
const TEST_TIMEOUT_SECONDS = 180;
/** With any other exit code, pytest has not run all tests. */
const EXIT_CODES_OF_COMPLETE_RUNS = [0, 1];

/** The file that gets the output of pytest, with the details of each failure. */
export const logOf = (side: Side): string => join(ROOT, '.cache', 'kazoo', `${side}.log`);

/** `only` selects tests by name, with the syntax of pytest's option -k. */
export const runSuite = async (side: Side, only: string | undefined): Promise<Run> => {
  const environment = await installKazoo();
  await using folder = await temporaryFolder();
  await using control = await startControl(side, folder.path);
  const results = join(folder.path, 'results.jsonl');
  const args = [
    ...['-m', 'pytest', '-p', 'suite_plugin', '-p', 'no:cacheprovider', '--verbose'],
    ...['--pyargs', 'kazoo.tests', `--timeout=${TEST_TIMEOUT_SECONDS}`, '--durations=10'],
    ...['--rootdir', KAZOO_FOLDER],
    ...(only === undefined ? [] : ['-k', only]),
  ];
  const log = openSync(logOf(side), 'w');
  const pytest = spawn(PYTHON, args, {
    cwd: folder.path,
    stdio: ['ignore', log, log],
    env: {
      ...environment,
      // With this variable, the tests would check the set-up of kazoo's own continuous integration.
      CI: undefined,
      ZOOKEEPER_VERSION: apacheVersion(),
      KAZOO_CONTROL_PORT: String(control.port),
      KAZOO_RESULTS: results,
    },
  });
  closeSync(log);
  killOnExit(pytest);
  const [code] = (await once(pytest, 'exit')) as [number];
  if (!EXIT_CODES_OF_COMPLETE_RUNS.includes(code) || !existsSync(results))
    throw new Error(`pytest exited with code ${code}. Its output is in ${logOf(side)}`);
  const lines = readFileSync(results, 'utf8').trim().split('\n');
  return {
    tests: lines.map((line) => JSON.parse(line) as TestResult),
    crashes: control.crashes(),
  };
};
