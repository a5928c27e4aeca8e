/** Tests `odradek room` against a gateway in front of a broker with ACLs. The command runs in this process. */
import { once } from 'node:events';
import { createClientHost } from '@odradek/node';
import { PROTOCOL_VERSION, SUBPROTOCOL, frameHead } from '@odradek/rooms/wire';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import WebSocket from 'ws';
import { run } from '../../packages/cli/src/run.ts';
import {
  createFakeWorld,
  type FakeWorldOptions,
} from '../../packages/cli/src/testing/fake-world.ts';
import { startBroker, startGateway } from '../../packages/node/src/entries/broker.ts';
import type { EmbeddedBroker, EmbeddedGateway } from '../../packages/node/src/entries/broker.ts';
import { defineApp } from '../../packages/rooms/src/entry.ts';
import { HandMadePage, opened } from '../rooms/hosting/hand-made-page.ts';
import { messages, siteOf, tasks, teamApp } from '../rooms/hosting/team-site.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { plainUsers } from '../support/plain-users.ts';
import { until } from '../support/until.ts';

const ROOM = 'team/ann+bob';
const CONTROL = 'odradek.rooms.app.control';
const TIME = /\d{4}-\S+Z/g;
const logger = quietLogger('the rooms');
const sasl = { mechanism: 'plain', username: 'admin', password: 'admin' } as const;
let broker: EmbeddedBroker;
let gateway: EmbeddedGateway;

function start(
  line: string,
  { user = 'admin', ...options }: FakeWorldOptions & { user?: string } = {},
) {
  const environment = {
    ODRADEK_BROKERS: broker.brokers,
    ODRADEK_USER: user,
    ODRADEK_PASSWORD: user,
    ODRADEK_SASL_MECHANISM: 'PLAIN',
    NO_COLOR: '1',
  };
  const world = createFakeWorld({ host: createClientHost(), environment, ...options });
  return { world, exited: run(line.split(' '), world) };
}

async function odradek(...given: Parameters<typeof start>) {
  const { world, exited } = start(...given);
  return { code: await exited, out: world.out().replace(TIME, 'TIME'), err: world.err() };
}

const json = async (line: string): Promise<unknown[]> =>
  (await odradek(`${line} --json`)).out.split('\n').flatMap((it) => (it ? JSON.parse(it) : []));

beforeAll(async () => {
  broker = await startBroker({
    logger,
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': plainUsers(['admin', 'viewer']),
      'num.partitions': 3,
    },
  });
  expect(await odradek('room list')).toMatchObject({
    code: 1,
    err: expect.stringContaining('has no app with rooms'),
  });
  gateway = await startGateway({ brokers: broker.brokers, sasl, app: teamApp(), logger });
  const ann = await gateway.connectAs({ id: 'ann', name: 'Ann' });
  const room = ann.room(ROOM);
  room.presence.set({ isTyping: true });
  await room.publish(messages, { value: 'one' });
  await room.publish(messages, { value: 'two', key: 'a\nb' });
  await ann.flush();
  await (await room.publish(tasks, { key: 't', value: { owner: 'ann' } })).settled();
  await gateway.room('team/cat').publish(messages, { value: 'alone' });
  await until(() => gateway.room(ROOM).members().length === 1);
});
afterAll(async () => {
  await gateway.stop();
  await broker.stop();
});

describe('odradek room', () => {
  it('lists rooms', async () => {
    expect(await json('room list')).toHaveLength(2);
    const table = [
      'ROOM          RECORDS  LAST RECORD           ONLINE',
      'team/ann+bob  3        TIME  1',
      '',
    ].join('\n');
    expect(await odradek('room list --online')).toEqual({ code: 0, out: table, err: '' });
    expect(await json('room list --topic tasks')).toMatchObject([
      { room: ROOM, online: 1, topics: [{ topic: 'tasks', count: 1 }] },
    ]);
    const limited = await odradek('room list --limit 1');
    expect([limited.out.match(/team/g), limited.err]).toEqual([
      ['team'],
      'there are more rooms; --limit shows more\n',
    ]);
    expect((await odradek('room list --limit 2')).err).toBe('');
    expect((await odradek('room list --topic none')).err).toContain('the app has no topic "none"');
  });

  it('describes a room', async () => {
    expect((await odradek(`room describe ${ROOM}`)).out).toMatch(
      /^TOPIC .*\nmessages +2 +TIME\ntasks +1 +TIME\n\nUSER .*\nann +Ann +\S+ +{"isTyping":true}\n$/,
    );
    expect(await json(`room describe ${ROOM}`)).toMatchObject([
      { room: ROOM, members: [{ user: { id: 'ann' }, state: { isTyping: true } }] },
    ]);
    expect((await odradek('room describe none')).err).toBe(
      'none has no records\nno members are online\n',
    );
    expect(await odradek('room describe a|b')).toMatchObject({ code: 2 });
  });

  it('shows a user, with the text of users as text', async () => {
    await using site = await siteOf(gateway);
    using page = await HandMadePage.signIn(site.url, 'eve');
    await page.write('team/\u009b31m', '\u001b[2J\n', { value: 1 });
    await page.write('team/eve', 'tasks', { key: 't', value: { owner: 'ann' } });
    const { code, out, err } = await odradek('room user eve', { terminals: ['stdout'] });
    expect([code, err]).toEqual([0, '']);
    expect(out).toMatch(/^User eve, on 1 server\n.*Waiting writes: none\n/s);
    expect(out).toMatch(/TIME +1 +write +team\/eve +tasks +NotAllowed +not your task\n/);
    expect(out).toContain('\\u001b[2J\\n');
    expect(out.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
    expect(await json('room user eve')).toMatchObject([{ user: 'eve', connectionCount: 1 }]);
    expect((await odradek('room user ann')).out).toMatch(/team\/ann\+bob +granted/);
  });

  it('keeps a refused sign-in under the id that the page has expected', async () => {
    await using site = await siteOf(gateway);
    const socket = await opened(new WebSocket(site.url, SUBPROTOCOL));
    socket.send(
      frameHead({ type: 'hello', version: PROTOCOL_VERSION, writer: 'w', user: 'dan' }, 0),
    );
    await once(socket, 'close');
    expect(await json('room user dan')).toMatchObject([
      { connections: [], refusals: [{ action: 'sign-in', errorName: 'Unauthenticated' }] },
    ]);
  });

  it('prints the last records, one on each line, and follows the room through its deletion', async () => {
    expect((await odradek(`room tail ${ROOM} --last 2`)).out).toBe(
      'TIME  messages  ann  a\\nb  "two"\nTIME  tasks  ann  t  {"owner":"ann"}\n',
    );
    expect(await json(`room tail ${ROOM} --topic messages`)).toMatchObject([
      { room: ROOM, topic: 'messages', author: 'ann', key: null, value: '"one"' },
      { key: 'a\nb' },
    ]);
    const { world, exited } = start('room tail team/cat --follow');
    await until(() => world.out().includes('alone'));
    await gateway.room('team/cat').publish(tasks, { key: 'k', value: 1, author: 'cat' });
    await until(() => world.out().includes('tasks'));
    const atTerminal = { terminals: ['stdin', 'stderr'] } as const;
    expect(await odradek('room delete team/cat', { ...atTerminal, stdin: ['no\n'] })).toMatchObject(
      {
        code: 2,
        err: expect.stringContaining('this deletes room team/cat with 2 records'),
      },
    );
    const deleted = await odradek('room delete team/cat', { ...atTerminal, stdin: ['team/cat\n'] });
    expect(deleted.err).toContain('the brokers now erase them from their files');
    await until(() => world.err().includes('team/cat was deleted in messages'));
    world.signal(130);
    expect(await exited).toBe(0);
    expect(await gateway.room('team/cat').read(messages)).toEqual([]);
    expect(await json('room delete team/cat')).toEqual([
      { room: 'team/cat', deleted: true, records: 0, isErased: true },
    ]);
  });

  it('asks the rules again', async () => {
    expect(await json(`room recheck --user-id ann --room ${ROOM}`)).toEqual([
      { user: 'ann', room: ROOM, rechecked: true },
    ]);
  });

  it("needs the rights for the control topic, and reads records with the user's own", async () => {
    const allow = (operation: string, topic: string) =>
      odradek(`acl add --allow-principal User:viewer --operation ${operation} --topic ${topic}`);
    const viewer = { user: 'viewer' };
    expect(await allow('read', CONTROL)).toMatchObject({ code: 0 });
    expect((await odradek('room list', viewer)).err).toContain(
      `read and write the topic ${CONTROL}`,
    );
    await allow('write', CONTROL);
    await allow('read', 'tasks');
    expect((await odradek(`room tail ${ROOM} -t tasks`, viewer)).out).toContain('owner');
    expect(await odradek(`room tail ${ROOM} -t messages`, viewer)).toMatchObject({
      code: 1,
      out: '',
      err: expect.stringContaining('TOPIC_AUTHORIZATION_FAILED'),
    });
  });

  it('asks which of several apps is meant, and says when its servers do not run', async () => {
    const rooms = { a: { read: () => true } };
    const app = defineApp({ name: 'shop', topics: [], authenticate: () => undefined, rooms });
    await (await startGateway({ brokers: broker.brokers, sasl, app, logger })).stop();
    expect(await odradek('room list')).toMatchObject({
      code: 2,
      err: 'odradek: choose an app with --app: app, shop\n',
    });
    expect(await json('room list --app app')).toHaveLength(1);
    expect((await odradek('room list --app shop --timeout 1')).err).toContain(
      'no room server of the app shop has answered',
    );
  });

  it('offers a shell only harmless names', async () => {
    for (const name of ['team/7', 'team/$(id)'])
      await gateway.room(name).publish(messages, { value: 1 });
    const log = vi.spyOn(console, 'log').mockImplementation(() => {});
    onTestFinished(() => log.mockRestore());
    // Completion gives up after half a second, which a busy machine may need.
    const offered = async (line: string, name: string): Promise<string> => {
      log.mockClear();
      await until(async () => {
        await odradek(`complete -- ${line}`);
        return String(log.mock.calls).includes(name);
      });
      return String(log.mock.calls);
    };
    expect(await offered('room tail --app app team', 'team/7')).not.toContain('$');
    await offered('room list --app ', 'shop');
    expect(await offered('room list --app app --topic ', 'tasks')).not.toContain('control');
  });
});
