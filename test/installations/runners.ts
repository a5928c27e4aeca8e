/**
 * Checks that the package `odradek` works with test runners, such as Jest and Vitest. Each runner repeatedly executes a
 * small test that starts a broker. These runs must not leave any process behind.
 */
import { randomUUID } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import type { Installation } from './installation.ts';
import type { Tool } from './tool.ts';

const NO_BUS = { reason: 'no: a bus runs in the tabs of a browser' };
const RUNS = Number(process.env['TEST_ROUNDS'] ?? 100);
/** This environment variable marks the processes that a run starts. */
const MARK = 'INSTALLATION_RUN';

export const RUNNERS: readonly Tool[] = [
  runner('Jest, CommonJS', ['jest@30'], 'jest/bin/jest.js', [
    '--testMatch',
    '**/in-jest.cjs',
    '--transform',
    '{}',
  ]),
  runner(
    'Jest, ES modules',
    ['jest@30'],
    'jest/bin/jest.js',
    ['--testMatch', '**/in-runner.test.mjs', '--transform', '{}'],
    { NODE_OPTIONS: '--experimental-vm-modules' },
  ),
  runner('Vitest', ['vitest@5'], 'vitest/vitest.mjs', ['run', '--globals']),
];

function runner(
  name: string,
  packages: readonly string[],
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Tool {
  return {
    name,
    packages,
    async check(installation: Installation) {
      const mark = randomUUID();
      for (let at = 0; at < RUNS; at += 1) {
        const { succeeded, output } = installation.run(
          process.execPath,
          [installation.tool(program), ...args],
          {
            ...env,
            [MARK]: mark,
          },
        );
        const failed = { works: false, error: `run ${at + 1}: ${output}` };
        if (!succeeded) return { client: failed, bus: NO_BUS, broker: failed };
      }
      const left = processesWith(mark);
      const error = `${left.length} processes remain after ${RUNS} runs`;
      const broker = left.length === 0 ? { works: true } : { works: false, error };
      return { client: { works: true }, bus: NO_BUS, broker };
    },
  };
}

/** The ids of this user's processes that have the mark in their environment. */
const processesWith = (mark: string): readonly string[] =>
  readdirSync('/proc').filter((pid) => {
    if (!/^\d+$/.test(pid)) return false;
    try {
      return readFileSync(`/proc/${pid}/environ`, 'latin1').includes(mark);
    } catch {
      // The process has ended, or belongs to another user.
      return false;
    }
  });
