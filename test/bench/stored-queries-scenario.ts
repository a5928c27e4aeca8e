/** An offline reload in Chromium shows 50 rows, from a storage that has only their query and from one that has a thousand. */
import { deepStrictEqual } from 'node:assert';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { chromium, type BrowserContext, type Page } from 'playwright-core';
import type * as Broker from '../../packages/node/src/entries/broker.ts';
import type * as Rooms from '../../packages/rooms/src/entry.ts';
import { bundleSite, serveSite } from '../../scripts/first-record/site.mjs';
import { chromiumFlags, findChromium } from '../support/chromium.ts';
import { compare, type Context, type Measurement } from './measurement.ts';
import { median } from './statistics.ts';
import * as data from './stored-queries/issues.ts';

const WARMUP_RELOADS = 2;
const RELOADS = 11;
const SEARCHES = 3;
const ROWS_AT_ONCE = 1_000;

const ONE = 'one query';
const MANY = '1,000 queries and 100,000 rows';

interface Reload {
  /** From the navigation. */
  readonly shownMs: number;
  /** From the navigation until the query says `isComplete`. */
  readonly completeMs: number;
  /** The longest one from the rows being shown until the storage is idle. */
  readonly stallMs: number;
}

interface Search {
  readonly foundMs: number;
  readonly stallMs: number;
}

interface Round {
  readonly one: Reload[];
  readonly many: Reload[];
  readonly searches: Search[];
}

type Site = Awaited<ReturnType<typeof serveSite>>;

const launch = (profile: string): Promise<BrowserContext> =>
  chromium.launchPersistentContext(profile, {
    executablePath: findChromium(),
    args: [...chromiumFlags],
  });

async function visit(browser: BrowserContext, url: string): Promise<Page> {
  const page = browser.pages()[0]!.on('pageerror', (it) => process.stderr.write(`${it.stack}\n`));
  await page.goto(url);
  return page;
}

/** Each page stores the answers that it has shown. The server is stopped in the end. */
async function fillProfiles({ folder, progress }: Context, site: Site): Promise<void> {
  const load = createRequire(process.env['TEST_COMMAND']!);
  const { defineApp, topic } = load('odradek/app') as typeof Rooms;
  const { startBroker } = load('odradek/broker') as typeof Broker;
  const issues = data.issuesOf(topic);
  const app = defineApp({
    topics: [issues],
    authenticate: () => ({ id: 'ann' }),
    rooms: { team: { read: () => true } },
  });
  await using broker = await startBroker({ app, port: 0, dataDir: join(folder, 'data') });
  const detach = broker.attach(site.server);
  const publish = (id: number): Promise<unknown> =>
    broker.room('team').publish(issues, { key: `issue-${id}`, value: data.issueOf(id) });
  for (let first = 0; first < data.ROWS; first += ROWS_AT_ONCE)
    await Promise.all(Array.from({ length: ROWS_AT_ONCE }, (_, at) => publish(first + at)));

  for (const side of [ONE, MANY]) {
    progress(`   storing ${side}`);
    await using browser = await launch(join(folder, side));
    const page = await visit(browser, site.origin);
    const store = (queries: readonly object[]): Promise<void> =>
      page.evaluate(`app.store(${JSON.stringify(queries)})`);
    if (side === MANY) await store(data.OTHER_LISTS);
    await store([data.SHOWN]);
    await page.reload();
    if (side === MANY) {
      // These answers are later than the shown one, and may have any of its rows.
      await publish(data.ROWS - 1);
      await store(data.OWNER_LISTS);
    }
    deepStrictEqual(
      await page.evaluate('app.stored()'),
      side === MANY
        ? { queries: data.QUERIES, rows: data.ROWS }
        : { queries: 1, rows: data.SHOWN_ROWS },
    );
  }
  detach();
}

/** Resolves when the page is idle again, so that it takes no time from the other browser. */
async function reload(page: Page): Promise<Reload> {
  await page.reload();
  return page.evaluate<Reload>('app.showing');
}

async function measureRound({ folder }: Context, site: Site): Promise<Round> {
  await using small = await launch(join(folder, ONE));
  await using large = await launch(join(folder, MANY));
  const pages = {
    one: await visit(small, `${site.origin}/#show`),
    many: await visit(large, `${site.origin}/#show`),
  };
  const round: Round = { one: [], many: [], searches: [] };
  for (let at = -WARMUP_RELOADS; at < RELOADS; at++)
    for (const side of ['one', 'many'] as const) {
      const times = await reload(pages[side]);
      if (at >= 0) round[side].push(times);
    }
  while (round.searches.length < SEARCHES) {
    await reload(pages.many);
    round.searches.push(await pages.many.evaluate<Search>('app.search()'));
  }
  return round;
}

export async function storedQueries(context: Context): Promise<Measurement[]> {
  const source = `import { openRooms, query, topic } from 'odradek/app';
    import { install } from ${JSON.stringify(join(context.root, 'test/bench/stored-queries/page.js'))};
    install({ openRooms, query, topic });`;
  const installation = join(process.env['TEST_COMMAND']!, '../../../../..');
  await using site = await serveSite(await bundleSite(installation, source));
  await fillProfiles(context, site);
  const rounds: Round[] = [];
  while (rounds.length < context.rounds) {
    context.progress(`   round ${rounds.length + 1}/${context.rounds}`);
    rounds.push(await measureRound(context, site));
  }
  const ofReloads = (title: string, field: keyof Reload, sides: ('one' | 'many')[]) =>
    compare(
      `stored queries: ${title}`,
      'ms',
      sides.map((side) => ({
        side: side === 'one' ? ONE : MANY,
        samples: rounds.map((round) => median(round[side].map((it) => it[field]))),
      })),
    );
  const ofSearches = (title: string, field: keyof Search) =>
    compare(`stored queries: ${title}`, 'ms', [
      {
        side: MANY,
        samples: rounds.map(({ searches }) => median(searches.map((it) => it[field]))),
      },
    ]);
  return [
    ...ofReloads('an offline reload shows 50 rows', 'shownMs', ['one', 'many']),
    ...ofReloads('the reloaded answer is complete', 'completeMs', ['many']),
    ...ofReloads('longest stall after the reload', 'stallMs', ['one', 'many']),
    ...ofSearches('an offline query that is not stored', 'foundMs'),
    ...ofSearches('longest stall during that query', 'stallMs'),
  ];
}
