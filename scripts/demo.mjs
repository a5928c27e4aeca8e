// `npm run demo` serves the demo (demo/), a board of cards that several users share, as a static page. It also starts a
// broker in Node that the page can use. Ctrl-C stops both the web server and the broker.
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { build, preview } from 'vite';
import { root } from './tree.mjs';

/** The exit code of a process that Ctrl-C ended. */
const SIGINT_EXIT_CODE = 130;
const HELP = `npm run demo -- [options]
  --port <n>          port of the page; if it is in use, the next free one (default: 8080)
  --brokers <n>       number of brokers in Node: 1 or 3 (default: 1)
  --http-port <n>     port of the first broker for console and WebSocket (default: 9094, with three brokers 9192)
  --kafka-port <n>    port of the first broker for Kafka's protocol (default: 9092)
  --memory            keep the data of the brokers in memory; it is lost when they stop
  --server <address>  use a running broker instead of starting one, such as 127.0.0.1:9094
`;
const { values } = parseArgs({
  options: {
    port: { type: 'string', default: '8080' },
    brokers: { type: 'string', default: '1' },
    'http-port': { type: 'string' },
    'kafka-port': { type: 'string', default: '9092' },
    memory: { type: 'boolean', default: false },
    server: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  process.stdout.write(HELP);
  process.exit(0);
}

const demo = join(root, 'demo');
const data = join(root, '.cache/demo-data');
const configFile = join(demo, 'vite.config.ts');
const broker = values.server === undefined ? startBroker() : { address: values.server };
// Each run has its own folder. With a common folder, a second demo would delete the files of the first one.
mkdirSync(join(root, '.cache'), { recursive: true });
const outDir = mkdtempSync(join(root, '.cache/demo-page-'));
process.on('exit', () => rmSync(outDir, { recursive: true, force: true }));
// If this script has started a broker, the process ends with the broker. Otherwise it needs this handler for Ctrl-C.
// `process.exit` runs the cleanup above.
if (values.server !== undefined) process.on('SIGINT', () => process.exit(SIGINT_EXIT_CODE));
const site = { configFile, logLevel: 'error', build: { outDir } };
await build(site);
const page = await preview({
  ...site,
  preview: { host: '127.0.0.1', port: Number(values.port) },
});
const [url] = page.resolvedUrls.local;
const address = await broker.address;
process.stdout.write(`
  The board, in your browser alone    ${url}
  The same board on a server          ${url}?server=${address}
  The server's console                http://${address.split(',')[0]}/

Open the board in two tabs. Ctrl-C ends the demo${values.server === undefined && !values.memory ? `; the server's data stays in ${data}` : ''}.
`);

/** Without options, the broker uses the default ports, so the commands of the README work with it. */
function startBroker() {
  const args = [
    ...['--port', values['kafka-port']],
    ...(values['http-port'] === undefined ? [] : ['--http-port', values['http-port']]),
    ...(values.memory ? ['--memory'] : ['--data-dir', join(data, values.brokers)]),
    ...(values.brokers === '1' ? [] : ['--brokers', values.brokers]),
  ];
  const child = spawn(
    process.execPath,
    [join(root, 'packages/cli/bin/odradek.js'), 'up', '--json', '--log-level', 'warn', ...args],
    // The broker runs in its own process group. So it receives Ctrl-C only once, from this process. A second signal
    // would end it without a clean stop.
    { stdio: ['ignore', 'pipe', 'inherit'], detached: true },
  );
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill('SIGTERM'));
  // Stops the broker if the page fails.
  process.on('exit', () => child.kill('SIGTERM'));
  // If the broker could not start, it has already printed the reason.
  child.on('exit', (code) => process.exit(code ?? 1));
  const started = new Promise((resolve) => {
    createInterface({ input: child.stdout }).once('line', (line) => {
      const { http, brokers = [{ http }] } = JSON.parse(line);
      resolve(brokers.map((each) => new URL(each.http).host).join(','));
    });
  });
  return { address: started };
}
