// Runs the given unit tests with Vitest. To save time, each Vitest worker runs several test files
// without reloading the modules, and transformed sources are cached in .cache/vitest for the next run.
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { FIXED_SEED } from '../fixed-seed.mjs';
import { root } from '../tree.mjs';

const FLAGS = [
  '--project=unit',
  '--project=browser',
  '--no-isolate',
  `--maxWorkers=${availableParallelism()}`,
  '--experimental.fsModuleCache',
  '--experimental.fsModuleCachePath=.cache/vitest',
  '--passWithNoTests',
  '--reporter=minimal',
  '--reporter=json',
];

/**
 * Runs the test files whose paths begin with one of `paths`, except those in `skipped`.
 *
 * Resolves to `{ ok, count, output, repeat }`. `output` is the output of vitest. `repeat` has a command for each
 * failed test.
 */
export async function runUnitTests(paths, skipped) {
  const seed = process.env.TEST_SEED ?? FIXED_SEED;
  const folder = mkdtempSync(join(tmpdir(), 'odradek-check-'));
  const resultsPath = join(folder, 'results.json');
  try {
    const { code, output } = await vitest(
      [...paths, ...FLAGS, `--outputFile.json=${resultsPath}`],
      // Vitest's option --exclude has no effect on projects. So vitest.config.ts leaves the slow tests out.
      { TEST_SKIP: skipped.join(' ') },
    );
    const results = readResults(resultsPath);
    return {
      ok: code === 0,
      count: results?.numPassedTests ?? 0,
      output,
      repeat: (results?.testResults ?? []).flatMap((file) => commandsFor(seed, file)),
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function vitest(args, variables) {
  return new Promise((resolve, reject) => {
    const child = spawn(
      process.execPath,
      [join(root, 'node_modules/vitest/vitest.mjs'), 'run', ...args],
      {
        cwd: root,
        env: { ...process.env, ...variables },
        stdio: ['ignore', 'pipe', 'pipe'],
      },
    );
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => (output += text));
    child
      .on('error', reject)
      .on('close', (code) =>
        resolve({ code, output: output.replace(/^JSON report written to .*$/m, '').trim() }),
      );
  });
}

/** Undefined if vitest exited before it wrote the results. Its output has the reason. */
function readResults(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}

function commandsFor(seed, { name, status, assertionResults }) {
  const file = `TEST_SEED=${seed} npx vitest run ${relative(root, name)}`;
  const failed = assertionResults.filter((test) => test.status === 'failed');
  if (failed.length === 0) return status === 'failed' ? [file] : [];
  return failed.map(({ fullName }) => `${file} -t ${quoted(asPattern(fullName))}`);
}

const asPattern = (text) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
const quoted = (text) => `'${text.replaceAll("'", `'\\''`)}'`;
