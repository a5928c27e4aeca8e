/** Tests `odradek/files` in Node, with each kind of client. */
import { once } from 'node:events';
import { openAsBlob, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { ManualClock } from '@odradek/ports/testing';
import { connect } from 'odradek';
import { openRooms } from 'odradek/app';
import { attach, discardFile, file, readFile, setFileCache, uploads } from 'odradek/files';
import { useFile } from 'odradek/react';
import { defineApp, topic, type FileRef, type Room } from 'odradek/rooms';
import { fileStorage } from 'odradek/storage';
import { startTestBroker } from 'odradek/testing';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { roomFileOf } from '../../../packages/rooms/src/client/files/format.ts';
import { fileServerOf } from '../../../packages/web/src/files/file-server.ts';
import { Requests } from '../../../packages/web/src/files/requests.ts';
import { markErased, signOut, type Register } from '../../../packages/web/src/users/register.ts';
import { serveSite } from '../../../scripts/first-record/site.mjs';
import { createAuthority } from '../../support/certificates.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const endedTokens = new Set<string | undefined>();
const app = defineApp({
  topics: [topic('messages', { keep: 'forever', partitions: 1, files: ['photo'] })],
  authenticate({ headers }, { token }) {
    const id = token?.split('.')[0] ?? headers.get('cookie');
    return id && !endedTokens.has(token) ? { id } : undefined;
  },
  rooms: {
    open: { read: () => true, write: { messages: () => true } },
    shut: { read: () => true },
  },
});
const headers = { Cookie: 'ann' };

let broker: Awaited<ReturnType<typeof startTestBroker>>;
let site: Awaited<ReturnType<typeof serveSite>>;
let url: string;
let ofBob: Room;
beforeAll(async () => {
  broker = await startTestBroker({ app });
  site = await serveSite(new Map());
  broker.attach(site.server);
  url = `${site.origin.replace('http', 'ws')}/bus`;
  ofBob = (await broker.connectAs({ id: 'bob' })).room('open');
});
afterAll(async () => {
  await broker.stop();
  await site[Symbol.asyncDispose]();
});

async function send(room: Room, text: string): Promise<FileRef> {
  const photo = await attach(room, new Blob([text]));
  await room.publish('messages', { value: { photo } });
  return photo;
}

const textOf = async (ref: FileRef, room = ofBob): Promise<string> =>
  (await readFile(room, ref)).text();

it('refuses an own reference of another room, or with another type, which nobody would upload', async () => {
  const ann = await connect({ rooms: url, headers, onError() {} });
  const room = ann.room('open');
  const outcomeOf = async (photo: FileRef) =>
    (await room.publish('messages', { value: { photo } })).settled();
  const here = await attach(room, new Blob(['here']));
  const elsewhere = await attach(ann.room('shut'), new Blob(['elsewhere']));
  for (const photo of [elsewhere, { ...here, type: 'image/png' }])
    expect(await outcomeOf(photo)).toMatchObject({
      state: 'refused',
      reason: expect.stringContaining('attach it in this room'),
    });
  expect(await outcomeOf({ ...here, name: 'renamed' })).toMatchObject({ state: 'sent' });
  await ann.close();
});

it('uploads before a client without storage closes, and reports what is left', async () => {
  const errors: unknown[] = [];
  const ann = await connect({ rooms: url, headers, onError: (error) => errors.push(error) });
  const room = ann.room('open');
  const refs = [await send(room, 'hello'), await send(room, '')];
  await attach(room, new Blob(['never sent']));
  await ann.close();
  expect(await Promise.all(refs.map((ref) => textOf(ref)))).toEqual(['hello', '']);
  expect(errors.join()).toContain('1 files may not be uploaded');
  await expect(attach(room, new Blob([]))).rejects.toThrow('closed');
});

it('copies a file of the disk, uploads it after a restart for a reference of the backend, and signs out', async () => {
  await using folder = await temporaryFolder();
  const path = join(folder.path, 'note.txt');
  const open = () =>
    openRooms({ name: 'app', user: 'ann', url, headers, storage: fileStorage(folder.path) });
  const first = await open();
  writeFileSync(path, 'as attached');
  const photo = await attach(first.room('open'), await openAsBlob(path));
  writeFileSync(path, 'changed');
  await first.close();
  await using second = await open();
  await expect(second.signOut()).rejects.toMatchObject({ name: 'UnsentRecords', count: 1 });
  await broker.room('open').publish('messages', { value: { photo } });
  expect(await textOf(photo)).toBe('as attached');
  await uploads(second).flush();
  await second.signOut();
  expect(readdirSync(folder.path).toSorted()).toEqual(['app~users.odradek', 'note.txt']);
});

it('erases the files that the sign-out of a release without files has left', async () => {
  await using folder = await temporaryFolder();
  const storage = fileStorage(folder.path);
  const first = await openRooms({ name: 'app', user: 'ann', url, headers, storage });
  await attach(first.room('open'), new Blob(['private']));
  await first.close();
  // These are the steps of such a release.
  await storage.erase('app');
  const users = await storage.open('app~users');
  await users.transact('strict', async (transaction) => {
    const register = (await transaction.get('register', 0)) as Register;
    transaction.put('register', 0, markErased(signOut(register, register.stores[0]!), 'app'));
  });
  await users.close();
  expect(readdirSync(folder.path)).toContain('app~files.odradek');
  await (await openRooms({ name: 'app', user: 'ann', url, headers, storage })).close();
  expect(readdirSync(folder.path)).not.toContain('app~files.odradek');
});

it('keeps the file of a refused write until that is discarded', async () => {
  await using ann = await connect({ rooms: url, headers });
  const room = ann.room('shut');
  const refusal = new Promise<{ discard(): Promise<void> }>((resolve) => room.onRefused(resolve));
  const ref = await send(room, 'refused');
  const write = await refusal;
  expect(await discardFile(room, ref)).toBe(false);
  await write.discard();
  expect(await discardFile(room, ref)).toBe(true);
  await expect(readFile(room, ref)).rejects.toMatchObject({ errorName: 'FileUnknown' });
});

it('learns when a ticket ends whose token only `authenticate` checks', async () => {
  const video = roomFileOf('open', await send(ofBob, 'video'));
  await uploads(ofBob).flush();
  const { signal } = new AbortController();
  const serverFor = (token: string) =>
    fileServerOf(
      new Requests(
        { address: url, credentials: async () => token },
        new ManualClock(),
        () => 'ann',
      ),
    );
  const request = { files: [{ ...video, wantsTicket: true }] };
  const ticketFor = async (token: string) =>
    (await serverFor(token).status(request, signal)).files[0]!.ticket!;
  const jwtOf = (exp: number): string =>
    `ann.${Buffer.from(JSON.stringify({ exp })).toString('base64url')}.signature`;
  expect((await ticketFor(jwtOf(Date.now() / 1000 + 600))).validMs).toBeLessThanOrEqual(600_000);
  expect((await ticketFor(jwtOf(1))).validMs).toBe(1_800_000);

  const ticket = await ticketFor('ann.old');
  expect(ticket).toMatchObject({ validMs: 1_800_000, checkMs: 30_000 });
  const tryTicket = (): Promise<void> => serverFor('ann.new').tryTicket(video, ticket.text, signal);
  await tryTicket();
  endedTokens.add('ann.old');
  await expect(tryTicket()).rejects.toMatchObject({ status: 401 });
});

it('reports a lost file', async () => {
  const photo = await broker
    .room('shut')
    .attach(new Blob(['a']), { name: 'a', type: 'text/plain' });
  await broker.room('open').publish('messages', { value: { photo } });
  await expect(textOf(photo)).rejects.toMatchObject({ errorName: 'FileLost' });
});

it("trusts the client's own authority", async () => {
  await using authority = await createAuthority();
  const issued = await authority.issue('server', '/CN=localhost');
  await using server = createServer({
    cert: readFileSync(issued.certificate),
    key: readFileSync(issued.key),
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  broker.attach(server);
  const rooms = `wss://127.0.0.1:${(server.address() as AddressInfo).port}/bus`;
  await using ann = await connect({
    rooms,
    headers,
    tls: { ca: readFileSync(authority.certificate, 'utf8') },
  });
  const up = await send(ann.room('open'), 'up');
  const down = await send(ofBob, 'down');
  await Promise.all([uploads(ann).flush(), uploads(ofBob).flush()]);
  expect([await textOf(up), await textOf(down, ann.room('open'))]).toEqual(['up', 'down']);
});

it('renders on a server, and explains wrong arguments', async () => {
  const ref = await send(ofBob, 'text');
  const States = (): string => `${useFile(ofBob, ref).state} ${useFile(ofBob, undefined).state}`;
  expect(renderToString(createElement(States))).toBe('loading loading');
  expect(file(ofBob, { ...ref })).toBe(file(ofBob, ref));
  expect(() => file(ofBob, Promise.resolve(ref) as never)).toThrow('needs a reference');
  expect(() => uploads(undefined as never)).toThrow('needs a room');
  await using folder = await temporaryFolder();
  await using rooms = await openRooms({
    name: 'app',
    user: 'ann',
    url,
    headers,
    storage: fileStorage(folder.path),
  });
  await expect(attach(rooms as never, new Blob([]))).rejects.toThrow('needs a room');
  await expect(attach(ofBob, 'text' as never)).rejects.toThrow('needs a Blob');
  await expect(attach(ofBob, new Blob([]), { name: 'x'.repeat(256) })).rejects.toThrow(
    'at most 255',
  );
  await expect(setFileCache({ room: () => ofBob }, { maxBytes: NaN })).rejects.toThrow('0 or more');
});

it('tells that an app does not declare files', async () => {
  const plain = defineApp({
    topics: [topic('messages', { keep: 'forever', partitions: 1 })],
    authenticate: () => ({ id: 'ann' }),
    rooms: { open: { read: () => true } },
  });
  await using ownSite = await serveSite(new Map());
  await using server = await startTestBroker({ app: plain });
  server.attach(ownSite.server);
  await using ann = await connect({ rooms: `${ownSite.origin.replace('http', 'ws')}/bus` });
  const store = file(ann.room('open'), await send(ofBob, 'text'));
  store.subscribe(() => {});
  await expect.poll(() => store.getSnapshot().error?.message).toContain('declare `files`');
});
