// A campaign is a test or simulation that is run repeatedly with new seeds. Each run is called a turn. This module adds
// up the results of the turns and stores the totals in .cache/campaign.jsonl, one line per campaign.
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../tree.mjs';
import { CAMPAIGNS } from './catalogue.mjs';
import { combined } from './turn.mjs';

const RECORD = join(root, '.cache/campaign.jsonl');
const FAILED_SEEDS = join(root, 'test/failed-seeds.json');
/** Each checkout begins at another seed, so that it does not repeat the search of the others. */
const FIRST_SEED_MAX = 2 ** 30;
const FORMATTER = join(root, 'node_modules/oxfmt/bin/oxfmt');
const NEW = { turns: 0, seconds: 0, figures: {}, failedTurns: 0 };

export class CampaignRecord {
  /**
   * One row for each campaign. The first row is the campaign that runs next. So `npm run campaign` continues where it
   * stopped, even if it was killed.
   */
  #rows;

  constructor() {
    const text = existsSync(RECORD) ? readFileSync(RECORD, 'utf8').trim() : '';
    const rows = text === '' ? [] : text.split('\n').map((line) => JSON.parse(line));
    const known = rows.filter(({ name }) => CAMPAIGNS.some((it) => it.name === name));
    const added = CAMPAIGNS.filter(({ name }) => !known.some((it) => it.name === name));
    this.#rows = [
      // One turn of each takes hours. In a fixed order, a new checkout would hardly ever reach the last ones.
      ...added
        .map(({ name }) => ({ name, nextSeed: randomInt(1, FIRST_SEED_MAX), ...NEW }))
        .sort((one, other) => one.nextSeed - other.nextSeed),
      ...known,
    ];
  }

  /** Names of the campaigns. The one that has waited longest is first. */
  get queue() {
    return this.#rows.map(({ name }) => name);
  }

  nextSeed(name) {
    return this.#row(name).nextSeed;
  }

  /** Adds the result of a turn. */
  add(name, { seeds, seconds, figures, hasFailed, commit }) {
    const row = this.#row(name);
    const sums = { ...row.figures };
    for (const [figure, value] of Object.entries(figures))
      sums[figure] = combined(figure, sums[figure], value);
    const updated = {
      name,
      nextSeed: row.nextSeed + seeds,
      turns: row.turns + 1,
      seconds: row.seconds + Math.round(seconds),
      failedTurns: row.failedTurns + (hasFailed ? 1 : 0),
      figures: sums,
      commit,
    };
    this.#rows = [...this.#rows.filter((it) => it !== row), updated];
    replace(RECORD, this.#rows.map((it) => `${JSON.stringify(it)}\n`).join(''));
  }

  #row(name) {
    return this.#rows.find((it) => it.name === name);
  }
}

/** Seeds with which the campaign has failed before. The suites always run them. */
export const failedSeeds = (name) => readFailedSeeds()[name] ?? [];

export function keepFailedSeeds(name, seeds) {
  const kept = readFailedSeeds();
  kept[name] = [...new Set([...(kept[name] ?? []), ...seeds])].sort((a, b) => a - b);
  replace(FAILED_SEEDS, formatSeeds(kept));
}

/** Returns the text of test/failed-seeds.json as the linter wants it. */
export const formatSeeds = (seeds) =>
  execFileSync(process.execPath, [FORMATTER, '--stdin-filepath', FAILED_SEEDS], {
    cwd: root,
    input: JSON.stringify(seeds, undefined, 2),
    encoding: 'utf8',
  });

const readFailedSeeds = () => JSON.parse(readFileSync(FAILED_SEEDS, 'utf8'));

function replace(file, text) {
  const draft = `${file}.${process.pid}`;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(draft, text);
  renameSync(draft, file);
}
