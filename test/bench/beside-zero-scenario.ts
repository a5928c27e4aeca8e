/** A page shows the 50 newest open issues of large tables in Postgres, alone or with related rows, with Odradek and with Rocicorp's Zero. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findChromium } from '../support/chromium.ts';
import { COMMENTS_PER_ISSUE } from './beside-zero/related-tables.ts';
import type { Task } from './beside-zero/servers.ts';
import { compare, inOwnFolder, type Context, type Measurement } from './measurement.ts';
import { installWithNpm } from './peer-install.ts';
import type { Samples } from './query-load.ts';
import { median } from './statistics.ts';

const ZERO = '@rocicorp/zero@1.11.3';
const ROWS = Number(process.env['BENCH_POSTGRES_ROWS'] ?? 1_000_000);
const ISSUES = Number(process.env['BENCH_ISSUES'] ?? 200_000);
const VISITS_PER_ROUND = 3;

/** The other package is the Odradek that `--beside` names. */
type Side = Task['side'] | 'other package';

type Data = Pick<Task, 'hasRelations' | 'rows'>;

export async function besideZero(context: Context): Promise<Measurement[]> {
  if (!(ROWS >= 250 && ROWS % 5 === 0))
    throw new Error('BENCH_POSTGRES_ROWS must be a multiple of 5, from 250 on');
  const sides: Side[] =
    context.otherCommand === undefined ? ['odradek'] : ['other package', 'odradek'];
  return compareSides(context, `50 of ${ROWS.toLocaleString('en')} rows`, sides, {
    hasRelations: false,
    rows: ROWS,
  });
}

export async function relationsBesideZero(context: Context): Promise<Measurement[]> {
  if (!(ISSUES >= 5000 && ISSUES % 5 === 0))
    throw new Error('BENCH_ISSUES must be a multiple of 5, from 5,000 on');
  const [issues, comments] = [ISSUES, COMMENTS_PER_ISSUE * ISSUES].map((it) =>
    it.toLocaleString('en'),
  );
  return compareSides(context, `50 of ${issues} issues with ${comments} comments`, ['odradek'], {
    hasRelations: true,
    rows: ISSUES,
  });
}

async function compareSides(
  context: Context,
  name: string,
  ours: readonly Side[],
  data: Data,
): Promise<Measurement[]> {
  const sides = [...ours];
  if (context.peers.has('zero')) sides.unshift('zero');
  const all = sides.map((side) => ({ side, rounds: [] as Samples[] }));
  for (let round = 0; round < context.rounds; round++)
    for (const { side, rounds } of all)
      rounds.push(await inOwnFolder(context, async (own) => measure(own, side, data)));
  return Object.entries(all.at(-1)!.rounds[0]!).flatMap(([title, { unit }]) =>
    compare(
      `${name}: ${title}`,
      unit,
      all
        .filter(({ rounds }) => title in rounds[0]!)
        .map(({ side, rounds }) => ({
          side,
          samples: rounds.map((results) => median(results[title]!.samples)),
        })),
    ),
  );
}

/** The folder whose `node_modules` has the side's packages. */
function installed(context: Context, side: Side): string {
  if (side === 'zero') {
    return join(installWithNpm(context, ZERO), '..');
  }
  const command = side === 'odradek' ? process.env['TEST_COMMAND'] : context.otherCommand;
  const modules = join(command!, '../../../..');
  if (!existsSync(join(modules, 'pg')))
    symlinkSync(join(context.root, 'node_modules/pg'), join(modules, 'pg'));
  return join(modules, '..');
}

/** Zero listens on all interfaces. So each side runs in a network namespace that has only loopback. */
function measure(context: Context, side: Side, data: Data): Samples {
  const { root, tools, folder, progress } = context;
  const apps = join(installed(context, side), 'apps');
  cpSync(join(root, 'test/bench/beside-zero/apps'), apps, { recursive: true });
  writeFileSync(join(apps, 'package.json'), '{ "type": "module" }\n');
  progress(`   ${side}`);
  const product = side === 'zero' ? side : 'odradek';
  const task: Task = { ...data, side: product, apps, folder, visits: VISITS_PER_ROUND };
  const program = data.hasRelations ? 'related-load.mjs' : 'query-load.mjs';
  const args = [
    ...(process.getuid!() === 0 ? [] : ['--map-current-user', '--keep-caps']),
    ...['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'],
    ...[process.execPath, join(tools, program), JSON.stringify(task)],
  ];
  const { PATH } = process.env;
  const output = execFileSync('unshare', args, {
    env: { PATH, HOME: folder, NODE_ENV: 'production', CHROMIUM: findChromium() },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return JSON.parse(String(output)) as Samples;
}
