/** The query of an address may have a token or a ticket, so no error and no log line repeats it. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { inspect } from 'node:util';
import { parseBrokers } from '@odradek/client';
import { dialWebSocket, loadNodeWebSocket } from '@odradek/transport/websocket';
import { expect, it, onTestFinished, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { createNodeClock, createNodeRandom } from '../../packages/node/src/host.ts';
import { connectInNode, dialerInNode } from '../../packages/node/src/room-client.ts';
import { Requests } from '../../packages/transport/src/http/requests.ts';
import { parseUpstream } from '../../packages/web/src/bus/upstream-address.ts';
import { parseAddress } from '../../packages/web/src/entries/broker-address.ts';
import { Requests as FileRequests } from '../../packages/web/src/files/requests.ts';
import { roomsUrlOf } from '../../packages/web/src/rooms/page-host.ts';
import { freePort } from '../support/free-port.ts';

vi.stubGlobal('origin', 'http://127.0.0.1');

const QUERY = '?node=1&ticket=hush';
const clock = createNodeClock();
const WebSocket = await loadNodeWebSocket();
const unused = `ws://127.0.0.1:${await freePort()}/bus${QUERY}`;
const dial = (url: string, signal?: AbortSignal) =>
  dialWebSocket(url, { WebSocket, clock }, signal);

/** Deno and Bun quote the address in this way. */
const fetch = (url: string): Promise<never> =>
  Promise.reject(new TypeError(`error sending request for url (${url})`));

async function brokenConnection(): Promise<never> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const connection = await dial(`ws://127.0.0.1:${port}/bus${QUERY}`);
  return new Promise((_, onClose) => {
    connection.start({ onBytes() {}, onDrain() {}, onClose });
    for (const client of server.clients) client.terminate();
  });
}

const FAILURES: Record<string, () => unknown> = {
  'a refused WebSocket': () => dial(unused),
  'an aborted WebSocket': () => dial(unused, AbortSignal.abort()),
  'a WebSocket with an invalid address': () => dial(`ws://[/bus${QUERY}`),
  'a broken WebSocket': brokenConnection,
  'a request in place of a WebSocket': () =>
    new Requests(unused, { clock, random: createNodeRandom(), fetch }).open(),
  'a request for a file': () =>
    new FileRequests({ address: unused, fetch } as never, clock, () => 'ann').ask(
      { method: 'GET', route: 'status' } as never,
      new AbortController().signal,
    ),
  'a client of rooms without a server': () => connectInNode({ rooms: unused }),
  'an invalid address of rooms in Node': () => dialerInNode(`/bus${QUERY}`, {}),
  'an invalid address of rooms in a page': () => roomsUrlOf(`https://host/bus${QUERY}`),
  'an invalid upstream': () => parseUpstream(`https://host/bus${QUERY}`),
  'an address that contradicts `tls`': () => parseAddress(unused, true),
  'an address in place of a broker': () => parseBrokers(unused),
};

it.each(Object.entries(FAILURES))('%s is named without its query', async (_, fail) => {
  const error = await Promise.resolve()
    .then(fail)
    .catch((it: unknown) => it);
  expect((error as Error).message).toContain('/bus');
  expect(inspect(error, { depth: Infinity })).not.toContain('hush');
});
