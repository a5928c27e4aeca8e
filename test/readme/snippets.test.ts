/**
 * Tests the documentation: runs the code blocks of README.md and of the manual. A comment above a code block can change how the block runs (blocks.ts).
 */
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Admin, Cluster } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { until } from '../support/until.ts';
import { startSite } from '../page/page.ts';
import { blocksOf, givenBy, type Block } from './blocks.ts';
import { READER, asJavaScript, runBlock, withAddresses, type BlockContext } from './run-block.ts';
import { joinSteps } from './steps.ts';
import { needsUnix } from '../support/systems.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const pagesIn = (folder: string): string[] =>
  readdirSync(join(ROOT, 'docs', folder))
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${folder}/${name}`);
/** Pages of the other folders are tested if they say how a block runs. */
const pages = [
  'README.md',
  ...['start', 'guides', 'operating'].flatMap(pagesIn).filter((path) => /^```\w/m.test(read(path))),
  ...['reference', 'internals']
    .flatMap(pagesIn)
    .filter((path) => read(path).includes('<!-- runs until')),
  'test/readme/older-programs.md',
];
/** Commands of npm itself. Other names are scripts of package.json. */
const NPM_COMMANDS = ['run', 'install', 'pack', 'ci', 'init', 'pkg'];
/** Scripts of the apps that `odradek new` writes. */
const APP_SCRIPTS = ['dev', 'deploy'];
/** Pages whose programs import the workspaces of this checkout instead of the package. */
const OF_CHECKOUT = ['test/readme/older-programs.md'];

const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  readonly scripts: Readonly<Record<string, string>>;
};

/**
 * Returns the groups that still have members. There should be none, because a consumer that stops cleanly leaves its
 * group.
 */
async function groupsWithMembers({ addresses }: InProcessBroker): Promise<readonly string[]> {
  const cluster = new Cluster(createClientHost(), { bootstrap: [addresses.kafka!] });
  const groups = await new Admin(cluster).listGroups();
  cluster.close();
  return groups.filter(({ state }) => state !== 'Empty').map(({ groupId }) => groupId);
}

describe.each(pages)('%s', (path) => {
  const text = read(path);
  const blocks = blocksOf(text);
  let broker: InProcessBroker;
  let context: BlockContext;
  beforeAll(async () => {
    broker = await startInProcess({ memory: true });
    const folder = mkdtempSync(join(tmpdir(), 'odradek-readme-'));
    const lines = ['listeners=PLAINTEXT://127.0.0.1:0', `log.dirs=${join(folder, 'data')}`];
    writeFileSync(join(folder, 'server.properties'), lines.join('\n'));
    const { host, port } = broker.addresses.http!;
    context = {
      isCheckout: OF_CHECKOUT.includes(path),
      kafka: broker.bootstrap,
      http: `${host}:${port}`,
      folder,
      setup: givenBy(text),
    };
  });
  afterAll(async () => {
    await broker.dispose();
    rmSync(context.folder, { recursive: true, force: true });
  });

  const titled = (block: Block) => ({
    ...block,
    title: `runs the code at line ${block.line}: ${block.firstLine}`,
  });
  const toRun = joinSteps(
    blocks.filter(({ notRun, testedBy }) => (notRun ?? testedBy) === undefined),
  ).map(titled);
  const inProcess = toRun.filter(({ isInPage }) => !isInPage);
  const inPage = toRun.filter(({ isInPage }) => isInPage);

  it('names only tests that exist', () => {
    const named = blocks.flatMap(({ testedBy }) => testedBy ?? []);
    expect(named.filter((test) => !existsSync(join(ROOT, test)))).toEqual([]);
  });

  it.each(inProcess)('$title', async (block) => {
    if (block.code.includes('kcat')) needsUnix('kcat');
    // The program of an earlier block may have been killed. It stays a member until its session ends.
    const killed = await groupsWithMembers(broker);
    await runBlock(block, `${path.replaceAll(/\W/g, '-')}-${block.line}`, context);
    if (!block.code.includes("'SIGINT'")) return;
    const groups = await groupsWithMembers(broker);
    expect(groups.filter((group) => !killed.includes(group))).toEqual([]);
  });

  if (inPage.length > 0)
    it.each(inPage)('$title (in a browser)', async (block) => {
      const code = await asJavaScript(block, withAddresses(block.code, context));
      await using site = await startSite(
        context.isCheckout ? { code } : { code, resolveDir: READER },
      );
      const { origin } = new URL(`http://${context.http}`);
      await using page = await site.open(
        `default-src 'none'; script-src 'self'; worker-src 'self' blob:; connect-src 'self' ${origin.replace('http', 'ws')}`,
      );
      await until(() => page.consoleLines.some((line) => line.includes(block.runsUntil!)));
      expect(page.errors).toEqual([]);
    });

  it('names only existing scripts of package.json', () => {
    const named = [...text.matchAll(/\bnpm (?:run )?([a-z:]+)/g)]
      .map(([, name]) => name!)
      .filter((name) => ![...NPM_COMMANDS, ...APP_SCRIPTS].includes(name));
    expect(named.filter((name) => scripts[name] === undefined)).toEqual([]);
  });
});
