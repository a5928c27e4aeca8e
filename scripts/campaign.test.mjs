// Tests how a campaign records the seeds that have failed, and how a turn ends its processes.
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { needsLinux } from '../test/support/systems.ts';
import { formatSeeds } from './campaign/record.mjs';
import { endTurns, failedSeedsIn, run } from './campaign/turn.mjs';

it('gives a turn no variable that a broker would take for a configuration key', async () => {
  const { output } = await run(['-p', 'Object.keys(process.env).join()']);
  const added = output
    .trim()
    .split(',')
    .filter((name) => !(name in process.env));
  expect(added).not.toEqual([]);
  expect(added.filter((name) => /^(ODRADEK|KAFKA)_/.test(name))).toEqual([]);
});

it('records the seeds of the rounds that have failed', () => {
  const output = [
    '  ok with seed 7',
    'FAILED  a.test.ts > the model > with seed 100010',
    '  repeat this test: TEST_SEED=7',
    'FAILED  a.test.ts > the model > with seed 300016',
  ];
  expect(failedSeedsIn(output.join('\n'), 7)).toEqual([100010, 300016]);
});

it.each(['out of memory', 'FAILED  a.test.ts > one\nFAILED  a.test.ts > another'])(
  'records the seed of the turn after %j',
  (output) => expect(failedSeedsIn(output, 7)).toEqual([7]),
);

it('writes the seeds in the format of the committed file', () => {
  const text = readFileSync(new URL('../test/failed-seeds.json', import.meta.url), 'utf8');
  expect(formatSeeds(JSON.parse(text))).toBe(text);
});

describe('a turn', () => {
  const IDLE = 'setTimeout(() => {}, 60_000)';

  function isAlive(pid) {
    try {
      return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
    } catch {
      return false;
    }
  }

  /** Starts a turn that detaches a server, and a process that does not belong to the turn. */
  async function start({ server = IDLE, options = {}, afterwards = IDLE }) {
    needsLinux('/proc');
    const folder = mkdtempSync(join(tmpdir(), 'odradek-turn-'));
    const file = join(folder, 'pid');
    const announce = `fs.writeFileSync('${file}~', String(process.pid)); fs.renameSync('${file}~', '${file}')`;
    const args = JSON.stringify(['-e', `${server}; ${announce}`]);
    const settings = JSON.stringify({ detached: true, stdio: 'ignore', ...options });
    const script = `
      process.on('SIGTERM', () => process.exit(0));
      child_process.spawn(process.execPath, ${args}, ${settings}).unref();
      while (!fs.existsSync('${file}')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
      ${afterwards}`;
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const result = run(['-e', script]);
    const stranger = spawn(process.execPath, ['-e', IDLE], { detached: true, stdio: 'ignore' });
    onTestFinished(() => {
      vi.useRealTimers();
      stranger.kill();
      rmSync(folder, { recursive: true });
    });
    await vi.waitUntil(() => existsSync(file), { timeout: 20_000 });
    const pid = Number(readFileSync(file, 'utf8'));
    return { result, survivors: () => [pid, stranger.pid].filter(isAlive), stranger };
  }

  it.each([
    ['a detached process', {}],
    ['one with an environment of its own', { options: { env: {} } }],
    ['one that ignores SIGTERM', { server: `process.on('SIGTERM', () => {}); ${IDLE}` }],
  ])('fails at its time limit, and ends %s but no other', { timeout: 30_000 }, async (_, how) => {
    const { result, survivors, stranger } = await start(how);
    vi.runOnlyPendingTimers();
    const { code } = await result;
    expect(survivors()).toEqual([stranger.pid]);
    expect(code).not.toBe(0);
  });

  it('ends a process that it has left behind with its output', { timeout: 30_000 }, async () => {
    const how = { options: { stdio: 'inherit' }, afterwards: '' };
    const { result, survivors, stranger } = await start(how);
    expect(await result).toMatchObject({ code: 0 });
    expect(survivors()).toEqual([stranger.pid]);
  });

  it('ends its processes when the campaign is interrupted', { timeout: 30_000 }, async () => {
    const { result, survivors, stranger } = await start({});
    endTurns();
    expect(survivors()).toEqual([stranger.pid]);
    await result;
  });
});
