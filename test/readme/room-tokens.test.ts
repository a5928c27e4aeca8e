/** Runs the server and the page of the section "Tokens" in docs/guides/rooms-servers.md together. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, get, type Server } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { SignJWT, exportJWK, generateKeyPair } from 'jose';
import { expect, it, onTestFinished } from 'vitest';
import type { EmbeddedBroker } from '../../packages/node/src/entries/testing.ts';
import { serveSite } from '../page/page.ts';
import { listening } from '../rooms/hosting/team-site.ts';
import { patientPage } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { until } from '../support/until.ts';
import { blocksOf } from './blocks.ts';
import { READER } from './run-block.ts';

const guide = readFileSync(join(import.meta.dirname, '../../docs/guides/rooms-servers.md'), 'utf8');
const [serverCode, pageCode] = blocksOf(guide)
  .filter(({ testedBy }) => testedBy === 'test/readme/room-tokens.test.ts')
  .map(({ code }) => code);

type Start = (server: Server, jwksUrl: string) => Promise<EmbeddedBroker>;

/** It uses the built package. */
function startOfGuide(): Start {
  const folder = mkdtempSync(join(READER, 'tokens-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'server.cjs');
  const body = serverCode!.replaceAll(/^import (.*) from (.*);$/gm, 'const $1 = require($2);');
  writeFileSync(file, `module.exports = async (server, jwksUrl) => { ${body} return broker; };`);
  return createRequire(file)(file) as Start;
}

it("a page's write waits for a session, and for a token with the right audience", async () => {
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const jwks = JSON.stringify({ keys: [await exportJWK(publicKey)] });
  const tokenFor = (aud: string): Promise<string> =>
    new SignJWT({ sub: 'ann', aud, teams: ['7'] })
      .setProtectedHeader({ alg: 'ES256' })
      .setExpirationTime('1h')
      .sign(privateKey);
  let token: string | undefined;
  const code = `
    const session = { userId: 'ann' };
    ${pageCode}
    await rooms.room('team/7').publish('messages', { value: 'hello' });
    globalThis.rooms = rooms;`;
  await using site = await serveSite({ code, resolveDir: READER });
  const server = createServer(({ url = '/' }, response) => {
    if (url === '/jwks.json') return void response.end(jwks);
    if (url === '/token') return void response.writeHead(token ? 200 : 401).end(token);
    get(site.origin + url, (file) => file.pipe(response.writeHead(file.statusCode!, file.headers)));
  });
  onTestFinished(() => void server.close());
  const origin = `http://${await listening(server)}`;
  const broker = await startOfGuide()(server, `${origin}/jwks.json`);
  onTestFinished(() => broker.stop());

  await using browser = sharedChromium();
  const page = await patientPage(browser);
  await page.goto(origin);
  const status = (field: string): Promise<unknown> =>
    page.evaluate(`globalThis.rooms?.getSnapshot().${field}`);
  await expect.poll(() => status('unauthenticated')).toContain('the session has ended');

  token = await tokenFor('another app');
  await page.evaluate('rooms.resume()');
  await expect.poll(() => status('unauthenticated')).toMatch(/^(?!.*the session has ended)./);
  expect(await broker.room('team/7').read('messages')).toEqual([]);

  token = await tokenFor('chat');
  await page.evaluate('rooms.resume()');
  await until(async () => (await status('connection')) === 'online');
  await page.evaluate('rooms.flush()');
  const stored = await broker.room('team/7').read('messages');
  expect(stored).toMatchObject([{ author: 'ann', value: 'hello' }]);
});
