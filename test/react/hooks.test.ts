/** Renders apps with the built package in Node, and hydrates them in Chromium with React's development build. */
import { cpSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { build, type BuildOptions, type OutputFile } from 'esbuild';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { READER } from '../readme/run-block.ts';
import { messages, siteOf, tasks, teamApp } from '../rooms/hosting/team-site.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientPage } from '../support/patient-context.ts';
import { run } from '../support/run.ts';

const FOLDER = join(READER, 'hooks');
const APP = `import { App, counts } from './app.jsx';`;
const SERVER = `import { renderToString } from 'react-dom/server'; process.stdout.write(renderToString(<App />));`;
const PAGE = `import { hydrateRoot } from 'react-dom/client'; hydrateRoot(document.querySelector('main'), <App />);
  globalThis.counts = counts;`;

const bundle = (code: string, options: BuildOptions): ReturnType<typeof build> =>
  build({
    stdin: {
      contents: code,
      resolveDir: FOLDER,
      loader: 'jsx',
    },
    ...{ bundle: true, format: 'esm', jsx: 'automatic', ...options },
  });

const serving =
  (files: readonly OutputFile[], html: string): RequestListener =>
  ({ url }, response) => {
    const file = files.find(({ path }) => url!.endsWith(path.split(/[\\/]/).at(-1)!));
    response.setHeader('content-type', file ? 'text/javascript' : 'text/html');
    response.end(file?.contents ?? `${html}<script type="module" src="/stdin.js"></script>`);
  };

function errorsOf(page: Page): string[] {
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(error.message));
  page.on('console', (line) => line.type() === 'error' && errors.push(line.text()));
  return errors;
}

it('the hooks render on a server, hydrate, and open one bus in StrictMode', async () => {
  cpSync(join(import.meta.dirname, 'app.jsx'), join(FOLDER, 'app.jsx'));
  const outfile = join(FOLDER, 'server.mjs');
  await bundle(APP + SERVER, { platform: 'node', packages: 'external', outfile });
  const rendered = await run(process.execPath, [outfile]);
  const html = rendered.stdout.toString();
  expect([rendered.code, rendered.stderr.toString()]).toEqual([0, '']);
  expect(html.replaceAll('&quot;', '')).toContain(
    'connection:connecting,unsent:0,state:joining,messages:[]',
  );

  const { outputFiles } = await bundle(APP + PAGE, { write: false, splitting: true, outdir: '/' });
  await using broker = await startBroker({ app: teamApp(), port: 0 });
  await using site = await siteOf(broker, serving(outputFiles!, `<main>${html}</main>`));
  await using other = await siteOf(broker);
  await using bob = await connect({ rooms: other.url, headers: { cookie: 'user=bob' } });
  const room = bob.room('team/ann+bob');
  room.presence.subscribe(() => {});
  for (const value of ['a', 'b', 'c']) await room.publish(messages, { value });
  await room.publish(tasks, { key: 'deploy', value: { owner: 'bob' } });
  await bob.flush();
  const sockets: Socket[] = [];
  let isDown = false;
  site.server.on('connection', (socket) => (isDown ? socket.destroy() : sockets.push(socket)));

  await using browser = sharedChromium();
  const page = await patientPage(browser);
  const errors = errorsOf(page);
  await page.goto(`http://${site.host}/`);
  const shows = (expected: object): Promise<void> =>
    expect
      .poll(async () => JSON.parse((await page.textContent('output'))!))
      .toMatchObject(expected);
  await shows({
    connection: 'online',
    state: 'joined',
    messages: ['b', 'c'],
    hasOlder: true,
    unread: 0,
    tasks: ['deploy'],
    members: ['ann'],
  });
  await page.click('text="Older"');
  await shows({ messages: ['a', 'b', 'c'], hasOlder: false });
  await page.click('text="Send"');
  await shows({ unsent: 0, messages: ['a', 'b', 'c', 'mine'] });

  const hide = (value: boolean): Promise<unknown> =>
    page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'))`);
  await hide(true);
  for (const unread of [1, 2]) {
    await room.publish(messages, { value: unread });
    await shows({ unread, messages: ['a', 'b', 'c', 'mine', 1, 2].slice(0, 4 + unread) });
  }
  await hide(false);
  await shows({ unread: 0 });

  const renders = await page.getAttribute('p:text-is("bob")', 'data-renders');
  await room.publish(tasks, { key: 'other', value: { owner: 'bob' } });
  await shows({ tasks: ['deploy', 'other'] });
  expect(await page.getAttribute('p', 'data-renders')).toBe(renders);
  await broker.room(room.name).publish(tasks, { key: 'deploy', value: null });
  await page.waitForSelector('p:text-is("missing")');

  for (const refused of [[0], [0, 1]]) {
    await page.click('text="Intrude"');
    await shows({ refused });
  }
  const otherTab = await page.context().newPage();
  await otherTab.goto(page.url());
  await otherTab.getByText('"refused":[0,1]').waitFor();
  await otherTab.click('text="Discard"');
  await shows({ refused: [1] });
  await otherTab.close();
  expect(errors).toEqual([]);

  isDown = true;
  for (const socket of sockets) socket.destroy();
  await shows({ connection: 'offline' });
  await page.click('text="Send"');
  await shows({ unsent: 1, messages: ['a', 'b', 'c', 'mine', 1, 2, 'mine?'] });
  isDown = false;
  await shows({ unsent: 0, members: ['ann'] });

  await page.click('text="Close"');
  await expect.poll(() => room.presence.getSnapshot()).toEqual([]);
  expect(await page.evaluate('counts')).toEqual({ opened: 1, closed: 1 });
});

it('a page with preloaded records is never empty, and does not download them again', async () => {
  await using broker = await startBroker({ app: teamApp(), port: 0 });
  const room = broker.room('team/ann+bob');
  for (const value of ['dropped', '</script>', 'early']) await room.publish(messages, { value });
  await room.publish(tasks, { key: 'deploy', value: { owner: 'bob' } });
  const user = { id: 'ann' };
  const data = JSON.stringify({
    messages: await room.preload(messages, { user, last: 2 }),
    tasks: await room.preload(tasks, { user }),
  });
  await room.publish(messages, { value: 'latest' });

  cpSync(join(import.meta.dirname, 'preloaded.jsx'), join(FOLDER, 'preloaded.jsx'));
  const app = `import { App, renders } from './preloaded.jsx';`;
  const outfile = join(FOLDER, 'preloaded-server.mjs');
  const onServer = SERVER.replace('<App />', `<App data={${data}} />`);
  await bundle(app + onServer, { platform: 'node', packages: 'external', outfile });
  const html = (await run(process.execPath, [outfile])).stdout.toString();
  expect(html).toContain('connecting &lt;/script&gt;,early,deploy');

  const inPage = PAGE.replace('<App />', '<App data={data} />').replaceAll('counts', 'renders');
  const { outputFiles } = await bundle(app + inPage, {
    write: false,
    splitting: true,
    outdir: '/',
  });
  await using site = await siteOf(
    broker,
    serving(outputFiles!, `<main>${html}</main><script>data = ${data}</script>`),
  );
  await using browser = sharedChromium();
  const page = await patientPage(browser);
  const errors = errorsOf(page);
  let received = '';
  page.on('websocket', (it) => it.on('framereceived', ({ payload }) => (received += payload)));
  await page.goto(`http://${site.host}/`);
  await expect.poll(() => page.textContent('output')).toBe('online early,latest,deploy');
  await expect.poll(() => received.match(/"live"/g)).toHaveLength(2);
  expect([received.match(/dropped|early|deploy|latest/g), errors]).toEqual([['latest'], []]);

  await page.click('text="Switch"');
  await expect
    .poll(() => page.evaluate('renders.at(-1)'))
    .toMatchObject({ user: 'eve', isReady: true });
  const renders =
    await page.evaluate<{ user: string; shown: string; isReady: boolean }[]>('renders');
  expect(new Set(renders.map((it) => `${it.user} ${it.isReady} ${it.shown}`))).toEqual(
    new Set([
      'ann true </script>,early,deploy',
      'ann true early,latest,deploy',
      'eve false ',
      'eve true ',
    ]),
  );
});

it('a preloaded query hydrates, and loads more without an empty render', async () => {
  await using broker = await startBroker({ app: teamApp(), port: 0 });
  const room = broker.room('team/ann+bob');
  for (const key of ['b', 'a']) await room.publish(tasks, { key, value: { owner: 'bob' } });
  const data = JSON.stringify(
    await room.preload(tasks, { user: { id: 'ann' }, query: { limit: 1 } }),
  );
  cpSync(join(import.meta.dirname, 'preloaded.jsx'), join(FOLDER, 'preloaded.jsx'));
  const code = `import { Tasks, renders as counts } from './preloaded.jsx'; const App = () => <Tasks data={${data}} />;`;
  const { outputFiles } = await bundle(code + PAGE, { write: false, splitting: true, outdir: '/' });
  await using site = await siteOf(
    broker,
    serving(outputFiles!, '<main><button>a of 0</button></main>'),
  );
  await using browser = sharedChromium();
  const page = await patientPage(browser);
  const errors = errorsOf(page);
  await page.goto(`http://${site.host}/`);
  await page.click('text="a of 2"');
  expect(await page.textContent('button:disabled')).toBe('a,b of 2');
  expect([await page.evaluate('[...new Set(counts)]'), errors]).toEqual([['a', 'a,b'], []]);
});
