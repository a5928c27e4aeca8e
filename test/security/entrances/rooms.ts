/** A broker and a gateway with an app. A user may read the room of their own name while the administrator allows it. */
import { Cluster } from '@odradek/client';
import { createClientHost, startBroker, startGateway } from '@odradek/node';
import { silentLogger } from '@odradek/ports';
import { defineApp, topic } from '../../../packages/rooms/src/entry.ts';
import { HandMadePage } from '../../rooms/hosting/hand-made-page.ts';
import { REFUSED, type Reader } from './readers.ts';

export async function startRooms(superUser: string, config: Readonly<Record<string, string>>) {
  const allowed = new Set([superUser]);
  const app = defineApp({
    topics: [topic('texts')],
    authenticate: (_request, { claims }) => claims && { id: String(claims['sub']) },
    rooms: { ':name': { read: ({ id }) => allowed.has(id) } },
  });
  const listeners = 'PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:0';
  const entries = Object.entries({ ...config, listeners }).map(([key, value]) => ({
    key,
    value,
    origin: 'test',
  }));
  const options = { entries, app, logger: silentLogger };
  const broker = await startBroker({ ...options, memory: true });
  const gateway = await startGateway({
    ...options,
    connect: () => new Cluster(createClientHost(), { bootstrap: [broker.addresses.kafka!] }),
  });
  return {
    urls: { broker: broker.addresses.rooms!, gateway: gateway.addresses.rooms! },
    allow: async (user: string): Promise<void> => void allowed.add(user),
    withdrawAll(user: string): Promise<void> {
      allowed.delete(user);
      return broker.rooms!.recheck({ user });
    },
    write: async (room: string, value: string): Promise<void> =>
      void (await broker.rooms!.room(room).publish('texts', { value })),
    stop: (): Promise<void> => gateway.stop().finally(broker.stop),
  };
}

export async function roomReader(
  url: string,
  token: string | undefined,
  room: string,
): Promise<Reader> {
  const page = await HandMadePage.open(url);
  const isWelcome = (await page.hello({ token })).type === 'welcome';
  if (isWelcome) page.send({ type: 'join', room });
  const id = isWelcome ? page.request({ type: 'follow', room, topic: 'texts' }) : 0;
  const isRefused = (): boolean =>
    page.received.some(({ type }) => ['bye', 'denied'].includes(type));
  return {
    waits: true,
    next: () =>
      page.until(
        () =>
          (page.records.get(id)?.shift()?.value as string | undefined) ?? (isRefused() && REFUSED),
      ),
    close: () => page[Symbol.dispose](),
  };
}
