/**
 * Crosses the table of entrances with kinds of clients. The tests are generated from the table, so a new entrance fails
 * here until it has a probe.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { ENTRANCES, type EntranceName } from '@odradek/broker/entrances';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { until } from '../support/until.ts';
import { PROBES, urlOf, type Probe } from './entrances/probes.ts';
import { ADMITTED, REFUSED, type Login } from './entrances/readers.ts';
import { ADMIN, startServers, type Servers } from './entrances/servers.ts';

const rows = (Object.keys(ENTRANCES) as EntranceName[]).flatMap((name) =>
  ENTRANCES[name].servers.map((server) => ({ name, server, ...ENTRANCES[name] })),
);
// test/rooms/peers.test.ts has the entrance with a secret, which knows no users.
const guarded = rows.filter(
  ({ right, identity }) => right !== 'none' && identity !== 'key' && identity !== 'secret',
);
const CLIENTS = ['nobody', 'stranger', 'withdrawn', 'expired', 'expiring', 'super'] as const;
const TOKEN_S = 4;
const nowS = (): number => Math.floor(Date.now() / 1000);

let servers: Servers;
beforeAll(async () => {
  const users = guarded.flatMap(({ server, name }) =>
    CLIENTS.map((it) => `${server}-${name}-${it}`),
  );
  servers = await startServers(users);
});
afterAll(() => servers?.stop());

describe.concurrent.each(guarded)('$title of a $server', ({ server, name }) => {
  /** The user has the same name as the data. */
  async function prepare(client: (typeof CLIENTS)[number]): Promise<[Probe, string]> {
    const user = `${server}-${name}-${client}`;
    const probe = PROBES[`${server} ${name}`]!(servers, user);
    await probe.data?.create();
    await probe.data?.write('before');
    return [probe, user];
  }

  const shownBy = (probe: Probe): string => (probe.data ? 'before' : ADMITTED);

  async function firstRead(probe: Probe, login: Login | undefined): Promise<string> {
    const reader = await probe.open(login);
    return reader.next().finally(() => reader.close());
  }

  it('refuses a client without a login', async () => {
    const [probe] = await prepare('nobody');
    expect(await firstRead(probe, undefined)).toBe(REFUSED);
  });

  it('refuses a user without rights', async () => {
    const [probe, user] = await prepare('stranger');
    expect(await firstRead(probe, { user })).toBe(REFUSED);
  });

  it('shows nothing more after the right is withdrawn', async () => {
    const [probe, user] = await prepare('withdrawn');
    await probe.administrator.allow(user, probe.rights);
    const reader = await probe.open({ user });
    expect(await reader.next()).toBe(probe.isForSuperUsers ? REFUSED : shownBy(probe));
    const waiting = reader.waits ? reader.next() : undefined;
    await probe.administrator.withdrawAll(user);
    await probe.data?.write('after');
    expect(await (waiting ?? reader.next())).toBe(REFUSED);
    reader.close();
  });

  it('refuses an expired token', async () => {
    const [probe, user] = await prepare('expired');
    await probe.administrator.allow(user, probe.rights);
    const token = await servers.tokenOf(ADMIN, nowS() - 60);
    expect(await firstRead(probe, { user, token })).toBe(REFUSED);
  });

  it('shows nothing more after the token has expired', async () => {
    const [probe] = await prepare('expiring');
    const endS = nowS() + TOKEN_S;
    const reader = await probe.open({ user: ADMIN, token: await servers.tokenOf(ADMIN, endS) });
    // Some entrances take no tokens, and on a busy machine the token can expire before the first read.
    expect([shownBy(probe), REFUSED]).toContain(await reader.next());
    const waiting = reader.waits ? reader.next() : undefined;
    await pause((endS + 1) * 1000 - Date.now());
    await probe.data?.write('after');
    if (probe.data === undefined) await until(async () => (await reader.next()) === REFUSED);
    expect(await (waiting ?? reader.next())).toBe(REFUSED);
    reader.close();
  });

  it('shows everything to a super user', async () => {
    const [probe] = await prepare('super');
    expect(await firstRead(probe, { user: ADMIN })).toBe(shownBy(probe));
  });
});

it.each(rows.filter(({ identity }) => identity === 'key'))(
  '$title of a $server is closed without keys',
  async ({ server, paths }) => {
    const urls: Record<string, string> = { ...servers.rooms.urls, ...servers.roomsInObject.urls };
    const url = urls[server]!.replace('ws:', 'http:').replace('/bus', `${paths[0]}recheck`);
    const headers = { authorization: `Bearer ${await servers.tokenOf(ADMIN, nowS() + 3600)}` };
    const response = await fetch(url, { method: 'POST', headers, body: '{}' });
    expect([response.status, await response.text()]).toEqual([
      404,
      'the app has no `backendKeys`\n',
    ]);
  },
);

it('the entrances that ask nobody name no topic', async () => {
  await servers.administrators.broker.createTopic('merger');
  const open = rows.filter(({ right, name }) => right === 'none' && name !== 'peerTicket');
  for (const { server, paths } of open)
    for (const path of paths) {
      const url = urlOf(servers[server as 'broker' | 'gateway'].http!, `${path}?verbose`);
      const response = await fetch(url);
      expect(response.status).toBe(path === '/console/' ? 404 : 200);
      expect(await response.text()).not.toContain('merger');
    }
});

it('/readyz lists the problems only for a client that may see the metrics', async () => {
  const problemsFor = async (headers: Record<string, string>): Promise<unknown> => {
    const response = await fetch(urlOf(servers.broker.http!, '/readyz?verbose'), { headers });
    return ((await response.json()) as { problems: unknown }).problems;
  };
  expect(await problemsFor({})).toEqual([expect.stringContaining('not shown')]);
  const token = await servers.tokenOf(ADMIN, nowS() + 3600);
  expect(await problemsFor({ authorization: `Bearer ${token}` })).toEqual([]);
});
