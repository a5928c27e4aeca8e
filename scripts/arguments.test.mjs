// Tests what arguments.mjs prints for `--help` and for a wrong option. The tests run simulate.mjs as a sample script.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const script = fileURLToPath(new URL('simulate.mjs', import.meta.url));
const run = (...args) => spawnSync(process.execPath, [script, ...args], { encoding: 'utf8' });

it('prints the header of the script and its options for --help', () => {
  const { status, stdout } = run('--help');
  expect(status).toBe(0);
  expect(stdout).toMatch(/^Simulates clusters/);
  expect(stdout).toContain('Options: --seeds --seconds');
});

it('names a wrong option, and prints no stack trace', () => {
  const { status, stderr } = run('--sedes', '3');
  expect(status).toBe(2);
  expect(stderr).toBe("Unknown option '--sedes'\nUse --help to see the options.\n");
});
