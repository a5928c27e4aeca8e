import { expect, it } from 'vitest';
import { decryptPage, encryptPage } from './page-cipher.ts';
import type { SleepingPage } from './sleeping-page.ts';

const page: SleepingPage = {
  remoteAddress: '192.0.2.1:0',
  request: 'cookie: grüß \ud800',
  bufferedBytes: 0,
  saved: {
    user: { id: 'ann', notFinite: 'a field of the app' } as SleepingPage['saved']['user'],
    member: 'm',
    writer: 'w',
    login: { token: undefined, expiresAtMs: -Infinity },
    recheckAtMs: Infinity,
    isHidden: false,
    rooms: [{ name: 'lobby', requests: [], state: '{"notFinite":"1"}' }],
  },
};

it('returns a page as it was, also what JSON cannot say', async () => {
  expect(await decryptPage(await encryptPage(page))).toEqual(page);
});

it('uses a key only once', async () => {
  const [first, second] = [await encryptPage(page), await encryptPage(page)];
  await expect(decryptPage({ ...first, secret: second.secret })).rejects.toThrow(Error);
});
