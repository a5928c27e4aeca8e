// Checks the performance budgets (test/bench/budgets.json). Most budgets limit the ratio between two results of the
// same benchmark run, such as the speed of the broker relative to that of a minimal program. A slow machine makes both
// results worse, so the ratio stays about the same.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from './tree.mjs';

/** The scenario that measures a budget, by the beginning of the budget's name. */
const SCENARIOS = {
  client: 'client',
  produce: 'produce',
  consume: 'consume',
  cold: 'start',
  idle: 'memory',
  '10,000 partitions': 'partitions',
  'acks=all': 'replication',
  mutations: 'mutations',
  Postgres: 'postgres',
};

const folder = mkdtempSync(join(tmpdir(), 'odradek-budgets-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));

const scenarioOf = (name) => {
  const found = Object.entries(SCENARIOS).find(([beginning]) => name.startsWith(beginning));
  if (found === undefined) throw new Error(`no scenario measures "${name}"`);
  return found[1];
};

const measure = (scenarios, attempt) => {
  const out = join(folder, `attempt-${attempt}.jsonl`);
  const args = [
    '--rounds',
    '3',
    '--seconds',
    '1',
    '--only',
    [...scenarios].join(','),
    '--out',
    out,
  ];
  const { status } = spawnSync(process.execPath, [join(root, 'scripts', 'bench.mjs'), ...args], {
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  if (status !== 0) throw new Error(`the benchmark exited with ${status}`);
  return readFileSync(out, 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
};

/**
 * Compares a measurement with the two limits of its budget. `failsAt` is the wider limit. A value between the two
 * limits is only reported as missed, because other programs on a shared machine also have an influence.
 */
const check = (budget, measurements) => {
  const found = measurements.find((it) => it.name === budget.name && it.side === budget.side);
  if (found === undefined) return { isHeld: false, isBroken: true, text: 'was not measured' };
  const isFloor = budget.ratioMin !== undefined;
  const value = budget.valueMax === undefined ? found.ratio : found.median;
  const limit = budget.ratioMin ?? budget.ratioMax ?? budget.valueMax;
  const isBeyond = (limit) => (isFloor ? value < limit : value > limit);
  const text = `${value} (${isFloor ? 'at least' : 'at most'} ${limit}; fails beyond ${budget.failsAt})`;
  return { isHeld: !isBeyond(limit), isBroken: isBeyond(budget.failsAt), text };
};

/** Budgets that test/cluster/kills.test.ts and scale.test.ts check. Measuring them here would take minutes. */
const CHECKED_BY_TESTS = ['kill -9', '1,000 partitions'];

const budgets = JSON.parse(readFileSync(join(root, 'test/bench/budgets.json'), 'utf8')).filter(
  ({ name }) => !CHECKED_BY_TESTS.some((beginning) => name.startsWith(beginning)),
);
let open = budgets;
let broken = [];
let missed = 0;
const lines = [];
// A value beyond `failsAt` is measured again. If the second value is also beyond `failsAt`, the check fails.
for (const attempt of [1, 2]) {
  if (open.length === 0) break;
  const measurements = measure(new Set(open.map((it) => scenarioOf(it.name))), attempt);
  broken = [];
  open = open.filter((budget) => {
    const { isHeld, isBroken, text } = check(budget, measurements);
    const again = attempt === 2 ? ' at the second attempt' : '';
    lines.push(
      `${isHeld ? 'held  ' : isBroken ? 'BROKEN' : 'missed'} ${budget.name}, ${budget.side}: ${text}${again}`,
    );
    if (isBroken) broken.push(budget);
    if (!isHeld && !isBroken) missed += 1;
    return isBroken;
  });
}
process.stdout.write(
  `\nBudgets\n${lines.join('\n')}\n${missed + open.length} budgets missed\n${budgets.length - broken.length} passed, ${broken.length} failed\n`,
);
process.exit(broken.length === 0 ? 0 : 1);
