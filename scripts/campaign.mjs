// Searches for bugs for an hour, or for N minutes:
//
// npm run campaign -- [--minutes N] [--only NAME,...] [--list]
//
// A campaign is a test or a simulation that this script repeats with new seeds (campaign/catalogue.mjs). Most campaigns
// inject faults, such as killed brokers. The exit code is 1 if a campaign found a bug.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArguments } from './arguments.mjs';
import { CAMPAIGNS } from './campaign/catalogue.mjs';
import { CampaignRecord, keepFailedSeeds } from './campaign/record.mjs';
import { endTurns, runTurn } from './campaign/turn.mjs';
import { root } from './tree.mjs';

const MINUTES_DEFAULT = '60';
const PARALLEL_MAX = 2;
const OUTPUT_LINES_MAX = 80;
const PROGRESS_EVERY_MS = 1_000;

const { values: given, positionals } = parseArguments({
  options: {
    minutes: { type: 'string' },
    only: { type: 'string', default: '' },
    list: { type: 'boolean', default: false },
  },
  allowPositionals: true,
});

if (given.list) {
  for (const { name, what } of CAMPAIGNS) print(`${name.padEnd(16)} ${what}`);
  process.exit(0);
}
if (process.platform === 'win32') stop('a campaign cannot end its processes on Windows: use WSL');
const wanted = given.minutes ?? minutesTakenByNpm() ?? MINUTES_DEFAULT;
const minutes = Number(wanted);
if (!(minutes > 0)) stop(`--minutes ${wanted} is not a number above 0`);
if (positionals.length > 0) stop(`${positionals.join(' ')}: use npm run campaign -- --minutes N`);
const chosen = given.only === '' ? CAMPAIGNS.map(({ name }) => name) : given.only.split(',');
for (const name of chosen)
  if (!CAMPAIGNS.some((it) => it.name === name))
    stop(`unknown campaign ${name}. Use one of: ${CAMPAIGNS.map((it) => it.name).join(', ')}`);

const commit = spawnSync('git', ['rev-parse', '--short', 'HEAD'], { cwd: root, encoding: 'utf8' });
const record = new CampaignRecord();
const startedMs = performance.now();
const endMs = startedMs + minutes * 60_000;
const running = new Map();
const done = { turns: 0, failures: [] };

for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, () => {
    if (running.size > 0) print(`not finished: ${[...running.keys()].join(', ')}`);
    endTurns();
    process.exit(130);
  });
const ticking = process.stderr.isTTY ? setInterval(tick, PROGRESS_EVERY_MS) : undefined;

/**
 * A campaign runs in turns of up to a few minutes. The campaign that has waited longest runs next. A campaign with
 * `isAlone` waits until nothing else runs. After N minutes no new turn starts, and the running turns finish.
 */
while (performance.now() < endMs) {
  const name = record.queue.find((it) => chosen.includes(it) && !running.has(it));
  const next = CAMPAIGNS.find((it) => it.name === name);
  const isFull = running.size >= Math.min(PARALLEL_MAX, availableParallelism());
  const mustWait = isFull || next === undefined || (next.isAlone && running.size > 0);
  if (!mustWait) running.set(name, take(next));
  if (mustWait || next.isAlone) await Promise.race(running.values());
}
await Promise.all(running.values());
clearInterval(ticking);

print(
  `${done.turns} turns in ${Math.round((performance.now() - startedMs) / 60_000)} minutes; results are in .cache/campaign.jsonl`,
);
for (const failure of done.failures) print(`FAILED  ${failure}`);
print(`${done.turns - done.failures.length} passed, ${done.failures.length} failed`);
process.exit(done.failures.length === 0 ? 0 : 1);

/**
 * Handles `npm run campaign --minutes 20` without `--`. npm takes the option as its own, and passes only the number.
 */
function minutesTakenByNpm() {
  const taken = process.env.npm_config_minutes;
  return taken === 'true' ? positionals.shift() : taken;
}

async function take(campaign) {
  const { name } = campaign;
  const seed = record.nextSeed(name);
  const beganMs = performance.now();
  const { seeds, figures, hasFailed, failedSeeds, output, repeat } = await runTurn(campaign, seed);
  const seconds = (performance.now() - beganMs) / 1000;
  record.add(name, { seeds, seconds, figures, hasFailed, commit: commit.stdout.trim() });
  if (failedSeeds.length > 0) keepFailedSeeds(name, failedSeeds);
  done.turns += 1;
  const summary = `${name}, seed ${seed}, ${Math.round(seconds)} s`;
  if (hasFailed) {
    done.failures.push(`${summary}; repeat it with: ${repeat}`);
    print(`\n${output.trimEnd().split('\n').slice(-OUTPUT_LINES_MAX).join('\n')}`);
    const file = join('.cache', `campaign-${name}.log`);
    writeFileSync(join(root, file), output);
    print(`more of this output is in ${file}`);
  }
  const leftMinutes = Math.max(0, Math.ceil((endMs - performance.now()) / 60_000));
  print(
    `${hasFailed ? 'FAIL' : 'ok  '}  ${summary} ${JSON.stringify(figures)} (${leftMinutes} min left)`,
  );
  running.delete(name);
}

function tick() {
  const leftSeconds = Math.max(0, Math.round((endMs - performance.now()) / 1000));
  const text = `${[...running.keys()].join(' and ')}; ${done.turns} turns done, ${done.failures.length} failed, ${leftSeconds} s left`;
  process.stderr.write(`\r\x1b[K${text.slice(0, process.stderr.columns - 1)}`);
}

function print(text) {
  if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
  process.stdout.write(`${text}\n`);
}

function stop(message) {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}
