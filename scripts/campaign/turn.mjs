// A campaign is a test or simulation that searches for bugs for hours (catalogue.mjs). It is divided into short runs,
// called turns, each with a new seed. This module runs one turn in a child process.
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../tree.mjs';
import { TurnProcesses } from './processes.mjs';

const OUTPUT_KEPT = 64 * 1024;
/** The time limit of a turn. A turn that exceeds it is ended, and counts as failed. */
const TURN_MS_MAX = 30 * 60_000;
/** How often a turn looks for its processes while their parents are alive. */
const WATCH_EVERY_MS = 2_000;
/**
 * Several turns run at the same time, so V8 uses only one thread for each simulation. Most objects of a simulation are
 * short-lived, so V8's young generation is large.
 */
const SIMULATION_FLAGS = ['--single-threaded', '--max-semi-space-size=256'];

const running = new Set();

/**
 * Resolves to the result of the turn: `{ seeds, figures, hasFailed, failedSeeds, output, repeat }`. `hasFailed` is
 * true if a guarantee was broken or the process failed. `repeat` is the command that repeats the turn.
 */
export function runTurn(campaign, seed) {
  if (campaign.simulate !== undefined) return simulate(campaign, seed);
  if (campaign.test !== undefined) return runTest(campaign, seed);
  return runScript(campaign, seed);
}

export function endTurns() {
  for (const processes of running) processes.end();
}

/** `otherSeeds` run in the same process, because a new process is slow until V8 has optimized the code. */
async function simulate({ simulate: args, rounds, otherSeeds = [] }, seed) {
  const seeds = ['--first', String(seed), '--seeds', String(rounds)];
  if (otherSeeds.length > 0) seeds.push('--also', otherSeeds.join());
  const command = [...SIMULATION_FLAGS, 'scripts/simulate.mjs', ...args, ...seeds, '--json'];
  const { code, output } = await run(command);
  const at = output.trimEnd().lastIndexOf('\n') + 1;
  try {
    const { failures, faults, ...figures } = JSON.parse(output.slice(at));
    const struck = Object.values(faults).reduce((sum, times) => sum + times, 0);
    return {
      seeds: rounds,
      figures: { ...figures, faults: struck },
      hasFailed: failures.length > 0,
      failedSeeds: failures,
      output: output.slice(0, at),
      repeat: `npm run simulate -- ${args.join(' ')} --seed ${failures[0]}`,
    };
  } catch {
    return { ...broken(output, code), seeds: rounds, repeat: `node ${command.join(' ')}` };
  }
}

async function runTest(
  { test, project = ['system', 'campaign'], rounds, variables, isAlone },
  seed,
) {
  const folder = mkdtempSync(join(tmpdir(), 'odradek-campaign-'));
  const file = join(folder, 'figures.jsonl');
  const work = rounds === undefined ? {} : { TEST_ROUNDS: String(rounds) };
  const given = { TEST_SEED: String(seed), ...work, ...variables };
  const projects = [project].flat().flatMap((name) => ['--project', name]);
  const args = ['run', ...projects, ...[test].flat()];
  if (isAlone) args.push('--no-file-parallelism');
  try {
    const { code, output } = await run(['node_modules/vitest/vitest.mjs', ...args], {
      ...given,
      TEST_FIGURES: file,
    });
    const settings = Object.entries(given).map(([name, value]) => `${name}=${value}`);
    return {
      seeds: 1,
      figures: figuresIn(file),
      hasFailed: code !== 0,
      failedSeeds: code === 0 ? [] : failedSeedsIn(output, seed),
      output,
      repeat: `${settings.join(' ')} npx vitest ${args.join(' ')}`,
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Reads the report of test/support/failure-report.ts. A test that derives a seed for each round ends its name with
 * "with seed N". Any other failure belongs to the seed of the turn.
 */
export function failedSeedsIn(output, turnSeed) {
  const failures = output.match(/^FAILED {2}.*/gm) ?? [];
  const seeds = failures.map((line) => Number(/with seed (\d+)$/.exec(line)?.[1] ?? turnSeed));
  return seeds.length === 0 ? [turnSeed] : [...new Set(seeds)];
}

async function runScript({ script, takesTurnNumber }, turn) {
  const command = takesTurnNumber ? [...script, String(turn)] : script;
  const { code, output } = await run(command);
  if (code !== 0) return { ...broken(output, code), seeds: 1, repeat: `node ${command.join(' ')}` };
  return { seeds: 1, figures: {}, hasFailed: false, failedSeeds: [], output };
}

const broken = (output, code) => ({
  figures: {},
  hasFailed: true,
  failedSeeds: [],
  output: `${output}\nit exited with ${code}`,
});

/** Combines figures of several tests and turns: the largest value if the name ends in Max, otherwise the sum. */
export const combined = (name, sum = 0, value) =>
  name.endsWith('Max') ? Math.max(sum, value) : Math.round((sum + value) * 10) / 10;

/** Reads the figures that the tests have reported. A test may report several times. */
function figuresIn(file) {
  const sums = {};
  let lines;
  try {
    lines = readFileSync(file, 'utf8').trim().split('\n');
  } catch {
    return sums; // The test failed before it reported anything.
  }
  for (const line of lines)
    for (const [name, value] of Object.entries(JSON.parse(line)))
      sums[name] = combined(name, sums[name], value);
  return sums;
}

/** Runs a process. When it exits or exceeds the time limit, all processes that it has started are ended, too. */
export function run(args, variables = {}) {
  return new Promise((resolve) => {
    const processes = new TurnProcesses();
    const child = spawn(process.execPath, args, {
      cwd: root,
      env: { ...process.env, ...variables, ...processes.variables },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    processes.begin(child.pid);
    running.add(processes);
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => {
        output = `${output}${text}`.slice(-OUTPUT_KEPT);
      });
    const watch = setInterval(() => processes.find(), WATCH_EVERY_MS);
    const timer = setTimeout(() => {
      const left = processes.end();
      // A process that has escaped may hold the output open.
      child.stdout.destroy();
      child.stderr.destroy();
      finish('a timeout', left);
    }, TURN_MS_MAX);
    let survivors = [];
    child.on('exit', () => {
      survivors = processes.end();
    });
    child.on('close', (code, signal) => finish(code ?? signal, survivors));

    function finish(code, left) {
      clearInterval(watch);
      clearTimeout(timer);
      running.delete(processes);
      if (left.length === 0) resolve({ code, output });
      else
        resolve({
          code: code || 1,
          output: `${output}\ncannot end the processes ${left.join(', ')}`,
        });
    }
  });
}
