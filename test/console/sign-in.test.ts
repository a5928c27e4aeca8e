/** Tests the web console of a broker that requires a login. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SignJWT, exportJWK, generateKeyPair, type CryptoKey } from 'jose';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startInProcess, type InProcessBroker } from '../support/in-process-broker.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { plainUsers } from '../support/plain-users.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { ConsoleBrowser } from './console-page.ts';

const TOKEN_S = 4;

describe('signing in to the console', () => {
  const browser = new ConsoleBrowser();
  let folder: TemporaryFolder;
  let broker: InProcessBroker;
  let key: CryptoKey;
  beforeAll(async () => {
    folder = await temporaryFolder();
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    key = privateKey;
    const jwks = join(folder.path, 'jwks.json');
    const keys = [{ ...(await exportJWK(publicKey)), kid: '1' }];
    await writeFile(jwks, JSON.stringify({ keys }));
    broker = await startInProcess({
      logger: logRecorder(),
      config: {
        listeners: 'SASL_WS://127.0.0.1:0,PLAINTEXT://127.0.0.1:0',
        'sasl.enabled.mechanisms': 'PLAIN,OAUTHBEARER,SCRAM-SHA-256',
        'sasl.jaas.config': plainUsers(['alice']),
        'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(jwks).href,
        'sasl.oauthbearer.expected.audience': 'odradek',
      },
    });
  });
  afterAll(async () => {
    await browser[Symbol.asyncDispose]();
    await broker.dispose();
    await folder[Symbol.asyncDispose]();
  });

  it('asks for a password, explains a failure, and forgets the login at sign-out and reload', async () => {
    await using console = await browser.open(broker.addresses.http!);
    const { page } = console;
    await console.goTo('/topics');
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    await console.expectNoProblems('sign-in');
    await page.keyboard.type('alice');
    await page.keyboard.press('Tab');
    await page.keyboard.type('wrong');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('The user name or the password is wrong').waitFor();
    await console.expectNoProblems('sign-in-failed');
    // The password has the focus and is selected.
    await page.keyboard.type('alice');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Create topic' }).first().waitFor();
    await console.expectNoProblems('signed-in');
    const stored = () =>
      page.evaluate<string>('JSON.stringify([{ ...sessionStorage }, { ...localStorage }])');
    expect(await stored()).toBe('[{},{}]');

    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByLabel('User', { exact: true }).waitFor();
    expect(await page.getByLabel('Password', { exact: true }).inputValue()).toBe('');
    expect(await page.getByRole('button', { name: 'Create topic' }).count()).toBe(0);
    await page.reload();
    await page.getByLabel('User', { exact: true }).waitFor();
  });

  it('accepts a token, and asks again when the token has expired', async () => {
    await using console = await browser.open(broker.addresses.http!, {
      isNarrow: true,
      isDark: true,
    });
    const { page } = console;
    await console.goTo('/topics');
    await page.getByLabel('Token').check();
    await console.expectNoProblems('sign-in-narrow-dark');
    const enter = async (token: string): Promise<void> => {
      await page.getByRole('textbox', { name: 'Token' }).fill(token);
      await page.getByRole('button', { name: 'Sign in' }).click();
    };
    await enter('nonsense');
    await page.getByRole('alert').getByText('does not accept this token').waitFor();
    const nowS = Math.floor(Date.now() / 1000);
    const token = await new SignJWT({ sub: 'carol', aud: 'odradek' })
      .setProtectedHeader({ alg: 'ES256', kid: '1' })
      .setIssuedAt(nowS)
      .setExpirationTime(nowS + TOKEN_S)
      .sign(key);
    await enter(token);
    await page.getByRole('button', { name: 'Create topic' }).first().waitFor();
    await console.expectNoProblems('signed-in-narrow-dark');
    await page.getByRole('alert').getByText('Your session has ended').waitFor();
  });
});
