/**
 * Runs the examples of docs/guides/rooms-page.md in a browser, as one program, against the app of docs/guides/rooms.md.
 * The pages of snippets.test.ts have no room server.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { EmbeddedBroker } from '../../packages/node/src/entries/testing.ts';
import { serveSite } from '../page/page.ts';
import { listening } from '../rooms/hosting/team-site.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientPage } from '../support/patient-context.ts';
import { until } from '../support/until.ts';
import { blocksOf, givenBy } from './blocks.ts';
import { READER } from './run-block.ts';

const guide = (name: string): string =>
  readFileSync(join(import.meta.dirname, '../../docs/guides', name), 'utf8');

const examplesOf = (name: string): string =>
  blocksOf(guide(name))
    .filter(({ testedBy }) => testedBy === 'test/readme/rooms.test.ts')
    .map(({ code }) => code)
    .join('\n');

/** Starts the app of the guide with the built package. Every request is Ann's. */
async function startApp(): Promise<EmbeddedBroker> {
  const page = guide('rooms.md');
  const [app] = blocksOf(page)
    .map(({ code }) => code)
    .join('\n')
    .split('const broker =');
  const folder = mkdtempSync(join(READER, 'rooms-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'app.cjs');
  writeFileSync(
    file,
    `${givenBy(page)}
     const sessions = { userOf: () => ({ id: 'ann' }) };
     ${app!.replaceAll(/^import (.*) from (.*);$/gm, 'const $1 = require($2);')}
     module.exports = startTestBroker({ app });`,
  );
  const broker = await (createRequire(file)(file) as Promise<EmbeddedBroker>);
  onTestFinished(() => broker.stop());
  return broker;
}

it('a page reads, writes, is refused, shows its presence, signals and signs out', async () => {
  const broker = await startApp();
  const code = `
    const session = { userId: 'ann' };
    const show = (value) => console.log(JSON.stringify(value));
    ${examplesOf('rooms-page.md')}
    await room.publish(messages, { value: { text: 'x'.repeat(4001) } });
    await new Promise((resolve) => (document.onkeydown = resolve) && show('started'));
    const bus = rooms;
    ${examplesOf('browser.md')}
    show(bus.getSnapshot().closed);`;
  await using site = await serveSite({ code, resolveDir: READER });
  const server = createServer(({ url = '/' }, response) =>
    get(site.origin + url, (file) => file.pipe(response.writeHead(file.statusCode!, file.headers))),
  );
  broker.attach(server);
  onTestFinished(() => void server.close());

  await using browser = sharedChromium();
  const page = await patientPage(browser);
  const lines: string[] = [];
  const errors: string[] = [];
  page.on('console', (message) => lines.push(message.text()));
  page.on('pageerror', (error) => errors.push(String(error)));
  page.on('dialog', (dialog) => void dialog.accept());
  /** `act` is repeated, because a signal may be dropped. */
  const shown = async (pattern: RegExp, act = (): unknown => undefined): Promise<void> => {
    await until(async () => {
      await act();
      return errors.length > 0 || lines.some((line) => pattern.test(line));
    });
    expect(errors).toEqual([]);
  };

  await page.goto(`http://${await listening(server)}`);
  await shown(/started/);
  await shown(/(?=.*"author":"ann")(?=.*"hello").*"isPending":false/);
  await shown(/(?=.*"milk")(?=.*"isDone":true).*"isPending":false/);
  await shown(/"state":"sent"/);
  await shown(/edit: sent/);
  await shown(/removal: sent/);
  await shown(/deletion: sent/);
  await shown(/Not saved: too long/);
  await shown(/"isTyping":true/);
  await shown(/online, 0 unsent/);

  await using bob = await broker.connectAs({ id: 'bob' });
  const room = bob.room('team/7');
  room.onSignal('cursor', (position) => room.signal('cursor', position));
  await shown(/"position":{"x":3,"y":4},"of":"bob"/, () => page.mouse.click(3, 4));

  await page.keyboard.press('a');
  await shown(/signedOut/);
});
