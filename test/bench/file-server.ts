/** A server of the scenario `files`. Its arguments are its kind, its folder, and as JSON the references that it expects. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, createWriteStream } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type * as Strict from '@odradek/rooms/strict';
import type * as Brokers from 'odradek/broker';

export type ServerKind = 'bare stream' | 'bare with SHA-256' | 'Odradek';

const [kind, folder, references] = process.argv.slice(2) as [ServerKind, string, string];
const server = createServer();

/** Pipes a request into a file that it flushes once, at the end, or a file into a response. */
async function serveBare(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const path = join(folder, basename(request.url!, '?unchecked'));
  if (request.method === 'GET') return pipeline(createReadStream(path), response);
  const hash = createHash('sha256');
  if (kind === 'bare with SHA-256') request.on('data', (chunk: Buffer) => hash.update(chunk));
  await pipeline(request, createWriteStream(path, { flush: true }));
  response.writeHead(204).end();
}

async function startOdradek(): Promise<void> {
  const installed = createRequire(process.env['TEST_COMMAND']!);
  const { defineApp, topic } = installed('odradek/app') as typeof Strict;
  const { startBroker } = installed('odradek/broker') as typeof Brokers;
  const posts = topic<{ file: Strict.FileRef }>('posts', { files: ['file'] });
  const app = defineApp({
    topics: { posts },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { bench: { read: () => true } },
    limits: { fileBytes: 2e9 },
  });
  const broker = await startBroker({ app, dataDir: folder, port: 0 });
  for (const file of JSON.parse(references) as Strict.FileRef[])
    await broker.room('bench').publish(posts, { value: { file } });
  broker.attach(server);
}

if (kind === 'Odradek') await startOdradek();
else server.on('request', serveBare);
await once(server.listen(0, '127.0.0.1'), 'listening');
process.stdout.write(`port ${(server.address() as AddressInfo).port}\n`);
