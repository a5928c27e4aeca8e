/**
 * Runs the tests of kazoo, a ZooKeeper client for Python, against ZooKeeper and Odradek. Prints and saves the results.
 * main.mjs describes the command-line options.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { apacheVersion } from '../ensemble-apache.ts';
import { ROOT } from '../ensemble.ts';
import { KAZOO_VERSION } from './install.ts';
import { compareRuns, shareText, summaryOf, summaryText, type Run } from './results.ts';
import { SIDES, type Side } from './sides.ts';
import { logOf, runSuite } from './suite.ts';

const RECORD = 'scripts/generate/figures/zookeeper-kazoo.json';
/** Odradek must pass this share of the tests that pass with ZooKeeper. */
const SHARE_MIN = 0.95;

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const fail = (text: string): void => {
  print(text);
  process.exitCode = 1;
};

const { values } = parseArgs({ options: { side: { type: 'string' }, only: { type: 'string' } } });
const sides = SIDES.filter((it) => values.side === undefined || it === values.side);
if (sides.length === 0)
  throw new Error(`--side ${values.side} is unknown. Use one of: ${SIDES.join(', ')}`);

const runs: Partial<Record<Side, Run>> = {};
for (const side of sides) {
  print(`kazoo ${KAZOO_VERSION} with ${side}. The output of pytest goes to ${logOf(side)}`);
  const run = (runs[side] = await runSuite(side, values.only));
  print(`${side}: ${summaryText(summaryOf(run))}\n`);
  for (const log of run.crashes) fail(`A server exited by itself. Its log ends:\n${log}\n`);
}

const { zookeeper, odradek } = runs;
if (zookeeper !== undefined && odradek !== undefined) {
  const comparison = compareRuns(zookeeper, odradek);
  const { all, withServer } = comparison;
  print(`Of the tests that pass with ZooKeeper, Odradek passes ${shareText(all)}.`);
  print(`Of those that connect to a server, it passes ${shareText(withServer)}.`);
  if (all.passed < SHARE_MIN * all.of) fail(`This is less than ${SHARE_MIN * 100} %.`);
  if (values.only === undefined && withServer.of === 0)
    fail('No test with a server passes with ZooKeeper, so the comparison shows nothing.');
  else if (values.only === undefined) {
    const record = {
      versions: { kazoo: KAZOO_VERSION, zookeeper: apacheVersion() },
      comparison,
      zookeeper: summaryOf(zookeeper),
      odradek: summaryOf(odradek),
    };
    writeFileSync(join(ROOT, RECORD), `${JSON.stringify(record, undefined, 2)}\n`);
    print(`The figures are in ${RECORD}.`);
  }
}
