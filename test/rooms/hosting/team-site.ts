/** An app whose rooms list their members in their name, such as "team/ann+bob", and an HTTP server to attach it to. */
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo, Server as NetServer } from 'node:net';
import type { HostedRooms } from '../../../packages/node/src/entries/broker.ts';
import { defineApp, refuse, topic } from '../../../packages/rooms/src/entry.ts';
import type { App, AppOptions, Topics, User } from '../../../packages/rooms/src/entry.ts';

export const messages = topic('messages', { keep: 'forever' });
export const tasks = topic('tasks', { keep: 'latest', merge: 'fields' });

type Changes = Partial<
  Pick<
    AppOptions<User, Extract<Topics, readonly unknown[]>, string>,
    'authenticate' | 'origins' | 'limits' | 'backendKeys' | 'handlers' | 'topics'
  >
>;

/** Only its owner may change or delete a task, and nobody may create one for somebody else. */
export const teamApp = (changes: Changes = {}): App =>
  defineApp({
    topics: [messages, tasks],
    authenticate(request) {
      const id = /^user=(\w+)$/.exec(request.headers.get('cookie') ?? '')?.[1];
      return id === undefined ? undefined : { id, name: id.toUpperCase(), password: 'secret' };
    },
    rooms: {
      'team/:members': {
        read: (user, { members }) => members.split('+').includes(user.id),
        write: {
          messages: () => true,
          tasks: async (user, { value, previous }) =>
            (previous?.value ?? value)?.owner === user.id || refuse('not your task'),
        },
        presence: true,
      },
    },
    ...changes,
  });

export interface Site extends AsyncDisposable {
  readonly server: Server;
  /** "127.0.0.1:49152" */
  readonly host: string;
  readonly port: number;
  readonly url: string;
  readonly detach: () => void;
}

export async function listening(server: NetServer): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export async function siteOf(
  rooms: Pick<HostedRooms, 'attach'>,
  onRequest: RequestListener = (request, response) => void request.pipe(response),
): Promise<Site> {
  const server = createServer(onRequest);
  const detach = rooms.attach(server);
  const host = await listening(server);
  const close = (): Promise<void> => new Promise((resolve) => server.close(() => resolve()));
  return {
    server,
    host,
    port: Number(host.split(':')[1]),
    url: `ws://${host}/bus`,
    detach,
    [Symbol.asyncDispose]: close,
  };
}
