/**
 * Runs the manual's examples of the package's smaller entry points, with the built package. Unlike the programs of
 * snippets.test.ts, these examples are fragments. So each test adds code that uses what the example has made.
 */
import { execFileSync } from 'node:child_process';
import {
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { serveFolder } from '../installations/serve-folder.ts';
import { serveSite } from '../page/page.ts';
import { withoutTimerWarning } from '../support/kafkajs-warning.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { patientPage } from '../support/patient-context.ts';
import { until } from '../support/until.ts';
import { blocksOf } from './blocks.ts';
import { READER, runBlock, withAddresses } from './run-block.ts';

const ROOT = join(import.meta.dirname, '../..');
const WITHOUT_BLOBS = "default-src 'none'; script-src 'self'; worker-src 'self'; connect-src ws:";

let broker: InProcessBroker;
let addresses: { readonly kafka: string; readonly http: string };
beforeAll(async () => {
  broker = await startInProcess({ memory: true });
  const { host, port } = broker.addresses.http!;
  addresses = { kafka: broker.bootstrap, http: `${host}:${port}` };
});
afterAll(() => broker.dispose());

/** Returns the first code block of a page of the manual that contains the words. */
function example(page: string, words: string): string {
  const blocks = readFileSync(join(ROOT, 'docs', page), 'utf8').matchAll(/^```\w+\n(.*?)^```/gms);
  const found = [...blocks].find(([, code]) => code!.includes(words));
  if (found === undefined) throw new Error(`${page} has no example with ${words}`);
  return withAddresses(found[1]!, addresses);
}

const inNode = (code: string): Promise<string> =>
  runBlock(blocksOf(`\`\`\`js\n${code}\n\`\`\``)[0]!, 'entries', {
    ...addresses,
    isCheckout: false,
    folder: READER,
    setup: '',
  });

it('the manual offers no workspace package', () => {
  const internal = /^internals|bundle-size/;
  const pages = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md') && !internal.test(name))
    .map((name) => join('docs', name));
  const offers = (page: string): boolean =>
    readFileSync(join(ROOT, page), 'utf8').includes('@odradek/');
  expect(['README.md', ...pages].filter(offers)).toEqual([]);
});

describe('in Node', () => {
  it('an outbox sends a record to a server', async () => {
    const server = await startInProcess({ memory: true });
    const at = ({ addresses: { kafka } }: InProcessBroker): string => JSON.stringify(kafka);
    const code = example('guides/outbox.md', 'odradek/outbox')
      .replace("{ host: '127.0.0.1', port: 9092 }", at(broker))
      .replace("{ host: 'events.example.org', port: 9092 }", at(server));
    expect(code).not.toContain('example.org');
    const output = await inNode(`
      import { connect } from 'odradek';
      const bus = await connect({ brokers: '${server.bootstrap}' });
      await bus.admin.createTopic({ name: 'orders', partitions: 1 });
      const [key, value] = [Buffer.from('42'), Buffer.from('two books')];
      ${code}
      const format = (await import('odradek')).topic('orders', { key: 'string', value: 'string' });
      for await (const { value } of bus.consume(format, { from: 'earliest' })) {
        console.log(outbox.fateOf(appended).state, value);
        process.exit(0);
      }`).finally(() => server.dispose());
    expect(output).toBe('sent two books\n');
  });

  it('the assignors can be called', async () => {
    const output = await inNode(`
      import * as assignors from 'odradek/assignors';
      const member = (memberId) => ({ memberId, instanceId: null, topics: ['t'], owned: [], generation: -1 });
      for (const { name, assign } of Object.values(assignors))
        console.log(name, [...assign(new Map([['t', 4]]), [member('a'), member('b')]).values()].map((it) => it.length).join());`);
    expect(output).toBe('cooperative-sticky 2,2\nrange 2,2\nroundrobin 2,2\nsticky 2,2\n');
  });

  it('the admin changes and lists ACLs, users and quotas', async () => {
    const code = example('guides/client.md', 'createAcls').replace(
      'await bus.close();',
      `const { admin } = bus;
       console.log(JSON.stringify([await admin.listAcls(), await admin.listUsers(), await admin.listQuotas()]));
       await bus.close();`,
    );
    const output = await inNode(code);
    expect(output).toMatch(/name: 'alice'.*producer_byte_rate: 1048576.*operation: 'WRITE'/s);
    expect(output).not.toContain('ANONYMOUS');
    expect(output).toMatch(/\n\[\[\],\[\],\[\]\]\n$/);
  });

  it('KafkaJS connects over WebSocket', async () => {
    const output = await inNode(`${example('guides/kafkajs.md', 'odradek/kafkajs-socket')}
      const admin = kafka.admin();
      await admin.connect();
      console.log((await admin.describeCluster()).brokers[0].port);
      await admin.disconnect();`);
    expect(withoutTimerWarning(output)).toBe(`${broker.addresses.http!.port}\n`);
  });

  it('the console can be imported, and says that it needs a browser', async () => {
    const output = await inNode(`import { defineConsole } from 'odradek/console';
      try { defineConsole(); } catch (error) { console.log(error.message); }`);
    expect(output).toContain('defineConsole needs a browser');
  });
});

describe('in a page', () => {
  const browser = sharedChromium();
  afterAll(() => browser.close());

  /** Bundles and runs the code, which must print `result`. `more` can then look at the page. */
  async function inPage(
    code: string,
    result: string,
    { policy = '', files = {}, more = async (_page: Page): Promise<void> => {} } = {},
  ): Promise<void> {
    await using site = await serveSite(
      { code, resolveDir: READER },
      { files, policy: () => policy },
    );
    await using page = await patientPage(browser);
    const lines: string[] = [];
    const errors: string[] = [];
    page.on('console', (message) => lines.push(message.text()));
    page.on('pageerror', (error) => errors.push(String(error)));
    await page.goto(site.origin);
    await until(() => errors.length > 0 || lines.includes(result));
    expect(errors).toEqual([]);
    await more(page);
  }

  const printValues = (count: number): string => `
    const values = [];
    for await (const { value } of bus.consume('events', { from: 'earliest' }))
      if (values.push(value) === ${count}) break;
    console.log(values.sort().join());`;

  it('the console shows the topics of a server', () =>
    inPage(
      `${example('operating/console.md', 'odradek/console')}
       await element.bus.admin.createTopic({ name: 'seen-in-console' });
       element.navigation.go('/topics');
       console.log('shown');`,
      'shown',
      { more: (page) => page.getByRole('link', { name: 'seen-in-console' }).first().waitFor() },
    ));

  it('the console opens without a bundler', async () => {
    const folder = mkdtempSync(join(READER, 'console-'));
    try {
      symlinkSync(
        join(READER, 'node_modules/odradek/dist/lib/page'),
        join(folder, 'odradek'),
        'junction',
      );
      writeFileSync(
        join(folder, 'index.html'),
        `<body>${example('operating/console.md', 'openConsole')}`,
      );
      await using site = await serveFolder(folder);
      await using page = await patientPage(browser);
      await page.goto(site.origin);
      await page.getByRole('button', { name: 'Create topic' }).first().waitFor();
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('KafkaJS is bundled, and sends a record', async () => {
    const folder = mkdtempSync(join(READER, 'kafkajs-'));
    try {
      writeFileSync(join(folder, 'build.mjs'), example('guides/kafkajs.md', 'kafkajsPageBundle()'));
      writeFileSync(
        join(folder, 'app.ts'),
        `${example('guides/kafkajs.md', 'odradek/kafkajs-socket')}
         const producer = kafka.producer();
         await producer.connect();
         const [{ baseOffset }] = await producer.send({ topic: 'from-page', messages: [{ value: 'hello' }] });
         console.log('sent at', baseOffset);`,
      );
      execFileSync(process.execPath, ['build.mjs'], { cwd: folder });
      await inPage("const app = '/app.js'; await import(app);", 'sent at 0', {
        files: { '/app.js': readFileSync(join(folder, 'app.js')) },
      });
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('a cluster keeps its records when the leader ends', () =>
    inPage(example('guides/browser-brokers.md', 'startCluster(') + printValues(2), 'after,before'));

  it('a bus runs on a cluster for all tabs', () =>
    inPage(
      `const show = () => {};
       ${example('reference/browser-brokers.md', 'loadClusterWorker')}
       await new Promise((resolve) => cluster.subscribe(() => cluster.getSnapshot()[1]?.state === 'down' && resolve()));
       console.log(cluster.getSnapshot().map(({ state }) => state).join());`,
      'running,down,running',
    ));

  it('tabs share a broker', () =>
    inPage(
      `${example('guides/browser-brokers.md', 'shareBroker(')}
       await bus.admin.createTopic({ name: 'events' });
       await bus.send('events', { value: 'shared' });
       ${printValues(1)}`,
      'shared',
    ));

  it('the application bundles the workers, for a policy that forbids blobs', async () => {
    const sources: Readonly<Record<string, string>> = {
      broker: "import 'odradek/broker-worker';",
      tab: "import 'odradek/tab-worker';",
      own: `import { hostBroker } from 'odradek/broker-host';
            postMessage((await hostBroker({ name: 'own' })).status.state);`,
    };
    const { outputFiles } = await build({
      entryPoints: Object.keys(sources),
      bundle: true,
      splitting: true,
      format: 'esm',
      outdir: '/workers',
      write: false,
      plugins: [
        {
          name: 'sources',
          setup({ onResolve, onLoad }) {
            onResolve({ filter: /^(broker|tab|own)$/ }, ({ path }) => ({ path, namespace: 'app' }));
            onLoad({ filter: /./, namespace: 'app' }, ({ path }) => ({
              contents: sources[path]!,
              resolveDir: READER,
            }));
          },
        },
      ],
    });
    await inPage(
      `import { startBroker } from 'odradek/broker';
       import { openBus } from 'odradek/bus';
       const from = (name) => () => new Worker('/workers/' + name + '.js', { type: 'module' });
       const broker = await startBroker({ name: 'alone', worker: from('broker') });
       const bus = await openBus({ name: 'tabs', worker: from('tab') });
       await bus.send('events', { value: 'hello' });
       const own = await new Promise((resolve) => (from('own')().onmessage = resolve));
       console.log((await broker.status()).state, own.data);`,
      'running running',
      {
        policy: WITHOUT_BLOBS,
        files: Object.fromEntries(outputFiles.map(({ path, contents }) => [path, contents])),
      },
    );
  });
});
