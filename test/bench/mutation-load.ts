/** The pages of the scenario `mutations`. Takes a `MutationTask` in JSON, and prints the result. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { FrameReader, SUBPROTOCOL, encodeContent, frameHead } from '@odradek/rooms/wire';
import type { FromPage, FromServer } from '@odradek/rooms/wire';
import { WebSocket } from 'ws';
import { WARMUP_MS } from './measurement.ts';
import { mutationApp } from './mutation-app.ts';

export interface MutationTask {
  readonly packages: string;
  readonly url: string;
  readonly windowMs: number;
  readonly kind: 'update' | 'mutation';
  readonly rooms: number;
}

const WRITERS = 50;
const task = JSON.parse(process.argv[2]!) as MutationTask;
const { counters, raise } = mutationApp(task.packages);
const json = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

/** Speaks the protocol itself, so that the server is the limit. `write` resolves when the server has accepted. */
async function openWriter(user: string) {
  const socket = new WebSocket(task.url, SUBPROTOCOL);
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  const waiting = new Map<number, () => void>();
  const send = (message: FromPage, body: Uint8Array = new Uint8Array(0)): void =>
    socket.send(Buffer.concat([frameHead(message, body.length), body]));
  socket.on('message', (data: Buffer) => {
    frames.add(data, false);
    for (let frame; (frame = frames.next());) {
      const message = frame.message as FromServer;
      if (message.type === 'refused' || message.type === 'bye') throw new Error(message.reason);
      if (message.type === 'ping') send({ type: 'pong' });
      if (message.type !== 'written' && message.type !== 'welcome') continue;
      const number = message.type === 'written' ? message.sequence : 0;
      waiting.get(number)!();
      waiting.delete(number);
    }
  });
  await once(socket, 'open');
  send({ type: 'hello', version: 1, writer: randomUUID(), token: user });
  await new Promise<void>((resolve) => waiting.set(0, resolve));
  let sequence = 0;
  return (room: string, body: Uint8Array, removed?: string[]): Promise<void> =>
    new Promise((resolve) => {
      waiting.set(++sequence, resolve);
      send({ type: 'write', sequence, room, topic: counters.name, removed }, body);
    });
}

/** Each writer has one write on its way in each of its rooms. */
async function rate(kind: 'update' | 'mutation', rooms: number): Promise<number> {
  const row = encodeContent({ key: 'a', value: json({ n: 0 }), headers: [] });
  const [body, removed] = kind === 'update' ? [row, []] : [(await raise.encode('a')).body];
  const writers = await Promise.all(
    Array.from({ length: WRITERS }, (_, at) => openWriter(`user${at}`)),
  );
  let count = 0;
  for (let at = 0; at < Math.max(rooms, WRITERS); at++) {
    const [write, room] = [writers[at % WRITERS]!, `room${at % rooms}`];
    void write(room, row).then(async () => {
      for (; ; count++) await write(room, body, removed);
    });
  }
  await sleep(WARMUP_MS);
  const [before, startMs] = [count, performance.now()];
  await sleep(task.windowMs);
  return ((count - before) * 1000) / (performance.now() - startMs);
}

const result = await rate(task.kind, task.rooms);
process.stdout.write(JSON.stringify(result), () => process.exit(0));
