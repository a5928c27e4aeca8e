// Runs the stages of the test suites and `npm run check`. A stage is `[name, jobs, atOnce]`, and a job has the arguments for
// Node. By default, all jobs of a stage run at the same time.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { root } from './tree.mjs';

export const script = (name, ...args) => [join(root, 'scripts', name), ...args];
export const tool = (path, ...args) => [join(root, 'node_modules', path), ...args];
export const secondsSince = (ms) => ((performance.now() - ms) / 1000).toFixed(1);
export const print = (text) => void process.stdout.write(`${text}\n`);

/**
 * Stops after the first stage that fails. Resolves to `{ passed, summary, outputs }` for each stage that ran. With
 * `isQuiet`, only jobs that fail print their output.
 */
export async function runStages(stages, { env = process.env, isQuiet = false } = {}) {
  const results = [];
  for (const [name, jobs, atOnce = jobs.length] of stages) {
    if (!isQuiet) print(`\n── ${name}`);
    const beganMs = performance.now();
    const ended = [];
    const waiting = jobs.entries();
    const work = async () => {
      for (const [at, args] of waiting) {
        const isLive = at === 0 && !isQuiet;
        ended[at] = { isLive, ...(await run(args, env, isLive)) };
      }
    };
    await Promise.all(Array.from({ length: atOnce }, work));
    for (const { isLive, code, output } of ended) if (isQuiet ? code !== 0 : !isLive) print(output);
    const passed = ended.every(({ code }) => code === 0);
    const summary = `${passed ? 'ok   ' : 'FAIL '} ${name} (${secondsSince(beganMs)} s)`;
    results.push({ passed, summary, outputs: ended.map(({ output }) => output) });
    if (!passed) break;
  }
  return results;
}

/** `isLive`: prints the output while the command runs. */
function run(args, env, isLive) {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, args, {
      cwd: root,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => {
        output += text;
        if (isLive) process.stdout.write(text);
      });
    child.on('close', (code) => resolve({ code, output }));
  });
}
