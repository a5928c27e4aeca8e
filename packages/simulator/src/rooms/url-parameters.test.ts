/** Tests that a write which is made offline reaches the app of its address and no other, whatever the query is. */
import { utf8Encode } from '@odradek/protocol/utf8';
import { claimStorage, madeAtOf, type MadeAt, type RefusedWrite } from '@odradek/rooms/client';
import { describe, expect, it } from 'vitest';
import { ClientPage, hideFields, watched } from '../testing/client-page.ts';
import { messages, startTestWorld, tasks, type Rules } from '../testing/test-app.ts';
import { startClient } from '../workload/client-host.ts';
import { ROOMS_PORT } from './server-node.ts';

const ROOM = 'team/1';
const LONG = 'f'.repeat(20);

/** A query with the value `other` leads to a second app, and one with `silent` to no server. */
async function start(isOtherNew = false) {
  const { world, rules } = await startTestWorld({ servers: 1 });
  let otherRules: Rules | undefined;
  async function startOther() {
    const started = await startTestWorld({ seed: 2, beside: { world, prefix: 'x' } });
    otherRules = started.rules;
    return started.world;
  }
  let other = isOtherNew ? world : await startOther();
  const page = new ClientPage(world, 'ann');
  const { process, cluster } = startClient(world.environment, 'tab', 'tab');
  const refused: RefusedWrite[] = [];
  /** `moved` is a query that has begun to lead to the second app. */
  const network = { isUp: true, moved: '=other', dialsLeft: Infinity };
  const dialAt = async (address: string) => {
    if (!network.isUp || address.includes('=silent')) throw new Error('no answer');
    if (network.dialsLeft-- <= 0) throw new Error('no answer');
    const { machine } = (address.includes(network.moved) ? other : world).servers[0]!;
    const connection = await world.network.dialFrom(process)({ host: machine, port: ROOMS_PORT });
    if (page.hiddenFields.length > 0) hideFields(connection, page.hiddenFields);
    return connection;
  };
  page.front().onRefused((write) => refused.push(write));

  /** Opens a tab. Its writes have the query as their value. */
  async function open(query: string, hasOtherTab = false) {
    const address = `bus?${query}`;
    let unconfirmed: MadeAt | undefined = madeAtOf(address);
    const dial = () => dialAt(address);
    const onConfirmed = () => (unconfirmed = undefined);
    const claim = {
      address,
      clock: cluster.host.clock,
      dial,
      credentials: async () => page.user,
      onConfirmed,
      isShared: async () => hasOtherTab,
    };
    const reason = await world.result(claimStorage(page.storage, claim));
    const room = page
      .front({ madeAt: (isDoubted) => (isDoubted ? madeAtOf(address) : unconfirmed) })
      .room(ROOM);
    return {
      reason,
      room,
      write: () => world.result(room.publish(messages, { value: query })),
      async lead() {
        if (page.session) page.crash();
        await page.lead({ address, dial, dialAt });
      },
    };
  }

  return {
    world,
    rules,
    other,
    otherRules: () => otherRules!,
    page,
    refused,
    network,
    open,
    async createOther() {
      await world.wait(5000);
      other = await startOther();
    },
    async writeOffline(...queries: string[]) {
      if (page.session) page.crash();
      network.isUp = false;
      for (const query of queries) {
        const tab = await open(query);
        expect(tab.reason).toBeUndefined();
        await tab.write();
      }
      network.isUp = true;
    },
    async visit(query: string) {
      await (await open(query)).lead();
      await world.wait(1000);
    },
    async outcome() {
      await world.wait(20_000);
      const [own, others] = await world.result(
        Promise.all([world, other].map((it) => it.servers[0]!.server!.room(ROOM).read(messages))),
      );
      expect(refused.map(({ errorName }) => errorName)).toEqual(refused.map(() => 'OtherApp'));
      expect(others).toEqual([]);
      return { sent: own!.map((it) => it.value), refused: refused.map((it) => it.value) };
    },
  };
}

it.each([
  ['x=1', ['x=2', 'x=1', 'v=3', 'shop=b'], 'x=1', []],
  ['x=1&y=1', ['x=2&y=2'], 'x=1&y=3', []],
  ['v=1&token=1', ['v=2&token=2', 'v=other&token=3', 'v=1&token=4'], 'v=1&token=5', [1]],
  ['lang=de', ['lang=other', 'lang=en'], 'lang=fr', [0]],
  ['x=1', ['x=silent', 'x=1'], 'x=2', [0]],
  [`s=${LONG}1`, [`s=${LONG}2`], `s=${LONG}2`, []],
  [`s=${LONG}1`, [`s=${LONG}2`], `s=${LONG}1`, [0]],
  ['sig=1&v=1', ['sig=2&v=2', 'sig=3&v=other'], 'sig=4&v=1', [1]],
  ['sig=1&expires=1', ['sig=2&expires=silent'], 'sig=3&expires=3', []],
])('after ?%s, writes at %j and a visit of ?%s', async (first, offline, last, wrong: number[]) => {
  const { visit, writeOffline, outcome } = await start();
  await visit(first);
  await writeOffline(...offline);
  await visit(last);
  expect(await outcome()).toEqual({
    sent: offline.filter((_, at) => !wrong.includes(at)),
    refused: wrong.map((at) => offline[at]),
  });
});

it('tells refusals in the order of the writes, whichever is decided first', async () => {
  const { visit, writeOffline, outcome } = await start();
  const queries = ['v=other', 'v=silent', 'v=other&w=1', 'v=other'];
  await visit('v=1');
  await writeOffline(...queries);
  await visit('v=1');
  expect(await outcome()).toEqual({ sent: [], refused: queries });
});

it('tells a listener the stored refusals in their order, whenever it is added', async () => {
  const { world, page, visit, writeOffline } = await start();
  const queries = ['v=other1', 'v=other2', 'v=other3'];
  await visit('v=1');
  await writeOffline(...queries);
  await visit('v=1');
  const heard: unknown[][] = [];
  const front = page.front();
  // One listener is added in each microtask while the front goes through the refusals.
  const stop = front.subscribe(async () => {
    if (front.getSnapshot().refused === 0) return;
    stop();
    for (let count = 0; count < 40; count++) {
      const values: unknown[] = [];
      heard.push(values);
      front.onRefused(({ value }) => values.push(value));
      await Promise.resolve();
    }
  });
  await world.wait(1000);
  expect(heard).toEqual(Array.from({ length: 40 }, () => queries));
});

it('tells the writes of a storage apart that no server has ever welcomed', async () => {
  const { visit, writeOffline, outcome } = await start();
  await writeOffline('v=other', 'v=1', 'v=2');
  await visit('v=2');
  expect(await outcome()).toEqual({ sent: ['v=1', 'v=2'], refused: ['v=other'] });
});

it('sends nothing to another app that a borrowing address turns out to have, and lends the storage no more', async () => {
  const { world, network, open, visit, writeOffline, outcome } = await start();
  await visit('v=1');
  await writeOffline('v=1', 'v=other');
  network.isUp = false;
  await (await open('v=other')).lead();
  network.isUp = true;
  await world.wait(5000);
  network.isUp = false;
  expect((await open('v=other')).reason).toContain('belongs to the app');
  network.isUp = true;
  await visit('v=1');
  expect(await outcome()).toEqual({ sent: ['v=1'], refused: ['v=other'] });
});

it('checks the writes of a tab beside the leading one, and waits while no address answers', async () => {
  const { world, page, network, open, visit, outcome } = await start();
  await visit('v=1');
  network.isUp = false;
  for (const query of [`v=2&password=secret&k=secret${LONG}`, 'v=other', 'v=2', 'v=1'])
    await (await open(query)).write();
  const stored = await page.storage.transact('read', (all) => all.list('writes'));
  expect(JSON.stringify(stored.map((it) => (it as { madeAt?: MadeAt }).madeAt))).not.toContain(
    'secret',
  );
  await world.wait(120_000);
  network.isUp = true;
  await world.wait(60_000);
  expect(await outcome()).toMatchObject({ sent: ['v=2', 'v=1'], refused: { length: 2 } });
  const kept = await page.storage.transact('read', (all) => all.list('writes'));
  expect(JSON.stringify(kept)).not.toContain('plain');
});

it('sends no write of an open tab to an app that has replaced the first one at another address', async () => {
  const { world, other, page, refused, network, open, visit } = await start();
  await visit('v=1');
  const tab = await open('v=1');
  await visit('v=2');
  network.moved = 'v=2';
  await visit('v=2');
  await tab.write();
  const write = { room: ROOM, topic: messages.name, key: null, timestampMs: 0, removed: undefined };
  const [stored] = await page.storage.transact('read', (all) => all.list('writes'));
  const { body } = stored as { body: Uint8Array };
  const address = madeAtOf('bus?v=1').address;
  await world.result(
    page.front().outbox.adopt({ front: 'ended', address, writes: [[1, { ...write, body }]] }),
  );
  await (await open('v=2')).write();
  await world.wait(5000);
  const arrived = await world.result(other.servers[0]!.server!.room(ROOM).read(messages));
  expect(arrived.map(({ value }) => value)).toEqual(['v=2']);
  expect(refused.map(({ value }) => value)).toEqual(['v=1', 'v=1']);
});

it.each([
  ['has named the first', []],
  ['has never named one', ['app']],
])('sends no write of the lender to a server that names no app, if one %s', async (_, hidden) => {
  const { world, other, page, network, open, visit, writeOffline } = await start();
  page.hiddenFields = hidden;
  await visit('v=1');
  await writeOffline('v=1');
  page.hiddenFields = ['app'];
  network.isUp = false;
  await (await open('v=other')).lead();
  network.isUp = true;
  await world.wait(20_000);
  expect(await world.result(other.servers[0]!.server!.room(ROOM).read(messages))).toEqual([]);
  expect(await world.result(page.front().outbox.unsent())).toEqual(
    hidden.length > 0 ? { pending: 0, refused: 1 } : { pending: 1, refused: 0 },
  );
});

it('does not guess the app from a long value of a parameter that is likely to choose it', async () => {
  const { visit, writeOffline, outcome } = await start();
  await visit(`tenant=${LONG}1`);
  await visit(`tenant=${LONG}2`);
  await writeOffline(`tenant=other${LONG}`);
  await visit(`tenant=${LONG}2`);
  expect(await outcome()).toEqual({ sent: [], refused: [`tenant=other${LONG}`] });
});

it('shows no stored data at a changed parameter that is likely to choose the app', async () => {
  const { network, open, visit } = await start();
  const reasonOffline = async (query: string) => {
    network.isUp = false;
    const { reason } = await open(query);
    network.isUp = true;
    return reason;
  };
  await visit('tenantId=a&v=1');
  expect(await reasonOffline('tenantId=a&v=2')).toBeUndefined();
  expect(await reasonOffline('tenantId=b&v=1')).toContain('is not known to be the same');
  await visit('tenantId=b&v=1');
  expect(await reasonOffline('tenantId=c&v=1')).toBeUndefined();
});

it('sends no write to a new app that another token leads to', async () => {
  const { visit, writeOffline, createOther, outcome } = await start(true);
  await visit('token=1');
  await writeOffline('token=1');
  await createOther();
  await visit('token=other');
  expect(await outcome()).toEqual({ sent: [], refused: ['token=1'] });
});

it('shares no session with a tab whose token leads to another app', async () => {
  const { visit, open } = await start();
  await visit('token=1');
  expect((await open('token=2', true)).reason).toBeUndefined();
  expect((await open('token=other', true)).reason).toContain('is not known to be the same');
});

it('takes no write offline at a new token, once a token has led to another app', async () => {
  const { network, visit, open } = await start();
  await visit('token=other');
  await visit('token=1');
  network.isUp = false;
  expect((await open('token=1')).reason).toBeUndefined();
  expect((await open('token=other')).reason).toContain('is not known to be the same');
  network.isUp = true;
  expect((await open('token=2')).reason).toBeUndefined();
});

const CLAIMS = { iss: 'https://login.example', aud: ['shop', 'mail'], sub: 'änn', org_id: 1 };

/** `route` chooses the app, in place of a proxy that reads the token. */
function queryWith(claims: object, route = ''): string {
  const payload = btoa(
    String.fromCharCode(...utf8Encode(JSON.stringify({ ...CLAIMS, ...claims }))),
  );
  return `token=${route}head.${payload.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}.signature`;
}

it.each([
  { iss: 'https://other.example' },
  { aud: 'blog' },
  { sub: 'bob' },
  { org_id: 2 },
  { org_id: undefined },
])('shows no data offline at a token with %o, but at a renewed one', async (claims) => {
  const { network, visit, open } = await start();
  await visit(queryWith({ exp: 1 }));
  network.isUp = false;
  expect((await open(queryWith(claims))).reason).toContain('is not known to be the same');
  for (const jti of ['???', '>>>>', '~~~~~'])
    expect((await open(queryWith({ exp: 2, jti, aud: ['mail', 'shop'] }))).reason).toBeUndefined();
  for (const query of ['token=', 'token=undefined', 'token=a.bnVsbA.c', 'token=a.%.c'])
    expect((await open(query)).reason).toBeUndefined();
});

it('learns which claims do not choose the app', async () => {
  const { network, visit, open } = await start();
  await visit(queryWith({}));
  expect((await open(queryWith({ org_id: 2 }))).reason).toBeUndefined();
  await visit(queryWith({ org_id: 2 }));
  network.isUp = false;
  expect((await open(queryWith({ org_id: 3 }))).reason).toBeUndefined();
  expect((await open(queryWith({ aud: 'blog' }))).reason).toContain('is not known to be the same');
});

it('keeps its data from the app of a token with other claims', async () => {
  const { visit, open, writeOffline, network, outcome } = await start();
  const own = queryWith({});
  await visit(own);
  await writeOffline(own);
  network.isUp = true;
  expect((await open(queryWith({ aud: 'blog' }, 'other'))).reason).toContain(
    'is not known to be the same',
  );
  await visit(own);
  expect(await outcome()).toEqual({ sent: [own], refused: [] });
});

it.each([
  ['another subject', queryWith({ sub: 'bob' }), false],
  ['the same subject of another issuer', queryWith({ iss: 'https://other.example' }), false],
  ['no claims, beside another tab', 'token=opaque', true],
])('shows no data online at the token of another user with %s', async (_, query, hasOtherTab) => {
  const { page, visit, open } = await start();
  await visit(queryWith({}));
  expect((await open(query, hasOtherTab)).reason).toBeUndefined();
  page.user = 'bob';
  expect((await open(query, hasOtherTab)).reason).toContain('is not known to be the same');
});

it('shares no session with a tab whose new token the server does not take', async () => {
  const { page, rules, visit, open } = await start();
  await visit('token=1');
  page.user = 'bob';
  rules.banned.add('bob');
  expect((await open('token=2', true)).reason).toContain('is not known to be the same');
});

it.each([false, true])(
  'shows no data to another user whose query differs in more than the token (online: %s)',
  async (isUp) => {
    const { page, network, visit, open } = await start();
    await visit(`v=1&${queryWith({})}`);
    network.isUp = isUp;
    expect((await open(`v=2&${queryWith({ exp: 2 })}`)).reason).toBeUndefined();
    page.user = 'bob';
    const { reason } = await open(`v=3&${queryWith({ sub: 'bob' })}`);
    expect(reason).toContain('is not known to be the same');
  },
);

describe('the write of a first visit without a server', () => {
  const own = queryWith({});

  async function startWithWrite() {
    const it = await start();
    it.network.isUp = false;
    await it.visit(queryWith({ aud: 'earlier' }));
    const first = await it.open(own);
    expect(first.reason).toBeUndefined();
    await first.lead();
    await first.write();
    it.page.crash();
    return it;
  }

  it.each([
    [{ aud: 'blog' }, false],
    [{ sub: 'bob' }, false],
    [{ sub: 'bob' }, true],
  ])('is kept from a token with %o (online: %s)', async (claims, isUp) => {
    const { network, visit, open, outcome } = await startWithWrite();
    network.isUp = isUp;
    expect((await open(queryWith(claims))).reason).toContain('is not known to be the same');
    network.isUp = true;
    await visit(queryWith({ exp: 2 }));
    expect(await outcome()).toEqual({ sent: [own], refused: [] });
  });

  it('is refused once a server answers, if only other claims than the user have changed', async () => {
    const { network, visit, open, outcome } = await startWithWrite();
    network.isUp = true;
    expect((await open(queryWith({ aud: 'blog' }))).reason).toBeUndefined();
    await visit(queryWith({ aud: 'blog' }));
    expect(await outcome()).toEqual({ sent: [], refused: [own] });
  });
});

it('sends no write of a storage with a user but no app to another app that answers only once', async () => {
  const { page, network, visit, open, writeOffline, outcome } = await start();
  const own = queryWith({});
  page.hiddenFields = ['app'];
  await visit(own);
  page.hiddenFields = [];
  await writeOffline(own);
  network.dialsLeft = 1;
  const tab = await open(queryWith({ aud: 'blog' }, 'other'));
  expect(tab.reason).toBeUndefined();
  network.dialsLeft = Infinity;
  await tab.lead();
  expect(await outcome()).toEqual({ sent: [], refused: [own] });
});

it('leaves its storage to a new app whose token differs only in the user', async () => {
  const { visit, open, createOther } = await start(true);
  await visit(queryWith({}));
  await createOther();
  expect((await open(queryWith({ sub: 'new' }, 'other'))).reason).toBeUndefined();
});

it.each([
  ['an older', false],
  ['a newer', true],
])('drops all data and says so once a token has led to %s app', async (_, isOtherNew) => {
  const setup = await start(isOtherNew);
  const { world, page, network, open } = setup;
  const server = world.servers[0]!.server!.room(ROOM);
  await world.result(server.publish(messages, { value: 'secret' }));
  await world.result(server.publish(tasks, { key: 'a', value: { title: 'secret' } }));
  const first = await open('token=1');
  const stores = [watched(first.room.timeline(messages)), watched(first.room.rows(tasks))];
  await first.lead();
  await world.wait(2000);
  for (const store of stores) store.stop();
  await world.wait(2000);
  if (isOtherNew) await setup.createOther();

  network.isUp = false;
  const second = await open('token=other');
  const timeline = watched(second.room.timeline(messages));
  await second.lead();
  await world.until(() => timeline().messages.length === 1);
  // The other app cannot answer for the room, so only its welcome tells that the data is not its own.
  setup.otherRules().read = () => new Promise(() => {});
  network.isUp = true;
  page.session!.wake();
  await world.wait(2000);
  expect(timeline().messages).toEqual([]);
  expect(new Set(page.errors.map((it) => it.errorName))).toEqual(new Set(['OtherApp']));

  network.isUp = false;
  const third = await open('token=other');
  const rows = watched(third.room.rows(tasks));
  await third.lead();
  await world.wait(2000);
  expect([third.reason, [...rows().rows]]).toEqual([undefined, []]);
});
