/**
 * Uploads a file of 1 GB in one request and downloads it again, beside a bare stream of Node to and from a file. Servers may
 * use all cores, because they all write on other threads. Each is new, and has moved only a file of one block before.
 * With BENCH_PERF=1, it also prints a profile of each transfer.
 */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { FileRef } from '@odradek/rooms';
import {
  BLOCK_BYTES,
  fileKeyOf,
  hashOfBlocks,
  newFileId,
} from '../../packages/rooms/src/files/identity.ts';
import { residentBytesOf, watchMemory } from '../support/resident-memory.ts';
import type { ServerKind } from './file-server.ts';
import { compare, inOwnFolder, type Context, type Measurement } from './measurement.ts';
import { profileOf } from './native-profile.ts';
import { cpuMs, start, untilResting } from './processes.ts';

const KINDS: readonly ServerKind[] = ['bare stream', 'bare with SHA-256', 'Odradek'];
const BLOCKS = Math.ceil(1e9 / BLOCK_BYTES);
const USER = 'ann';
const UNITS = {
  upload: 'MB/s',
  download: 'MB/s',
  checked: 'MB/s',
  both: 'MB/s',
  memory: 'MB',
  cpu: 'ms',
} as const;

type Figure = keyof typeof UNITS;
type Sample = Readonly<Record<Figure, number>>;

export async function files(context: Context): Promise<Measurement[]> {
  const sides = KINDS.map((side) => ({ side, all: [] as Sample[] }));
  for (let round = 1; round <= context.rounds; round++)
    for (const { side, all } of sides) {
      all.push(await inOwnFolder(context, (own) => measure(own, side)));
      context.progress(`   round ${round}, ${side}: ${JSON.stringify(all.at(-1))}`);
    }
  return (Object.keys(UNITS) as Figure[]).flatMap((figure) =>
    compare(
      `files.${figure}`,
      UNITS[figure],
      sides.map(({ side, all }) => ({ side, samples: all.map((sample) => sample[figure]) })),
    ),
  );
}

async function measure({ tools, folder, progress }: Context, kind: ServerKind): Promise<Sample> {
  const block = randomBytes(BLOCK_BYTES);
  const small = fileOf(block, 1);
  const large = fileOf(block, BLOCKS);
  const args = [join(tools, 'file-server.mjs'), kind, folder, JSON.stringify([small, large])];
  const server = await start('any', process.execPath, args, {
    readyFrom: (line) => /^port (\d+)/.exec(line)?.[1],
  });
  const base = `http://127.0.0.1:${server.ready}/bus/files`;
  const pid = server.process.pid!;
  const speedOf = async (figure: Figure, transfer: () => Promise<void>): Promise<number> => {
    let tookMs = 0;
    const timed = async (): Promise<void> => {
      const startMs = performance.now();
      await transfer();
      tookMs = performance.now() - startMs;
    };
    if (process.env['BENCH_PERF'])
      progress(`   ${kind}, ${figure}: ${await profileOf(pid, folder, timed)}`);
    else await timed();
    return Math.round(large.size / 1000 / tookMs);
  };
  try {
    await send(base, small, block);
    await receive(base, small, '');
    await untilResting(pid);
    const before = { bytes: residentBytesOf(pid), cpuMs: cpuMs(pid) };
    const watch = watchMemory(pid);
    const upload = await speedOf('upload', () => send(base, large, block));
    // A device checks the hash itself. For any other reader, such as a video element, the server checks.
    const download = await speedOf('download', () => receive(base, large, '?unchecked'));
    const cpu = cpuMs(pid) - before.cpuMs;
    const checked = await speedOf('checked', () => receive(base, large, ''));
    const memory = Math.round((watch.stop() - before.bytes) / 1e6);
    const both = Math.round(2 / (1 / upload + 1 / download));
    return { upload, download, checked, both, memory, cpu };
  } finally {
    await server.stop();
  }
}

function fileOf(block: Buffer, count: number): FileRef {
  const digest = createHash('sha256').update(block).digest();
  return {
    id: newFileId({ bytes: randomBytes }, USER),
    name: 'film.mp4',
    type: 'video/mp4',
    size: count * BLOCK_BYTES,
    hash: hashOfBlocks(Array<Buffer>(count).fill(digest)),
  };
}

async function send(base: string, file: FileRef, block: Buffer): Promise<void> {
  const sent = request(`${base}/uploads/bench/${fileKeyOf(file)}`, {
    method: 'PATCH',
    headers: {
      authorization: `Bearer ${USER}`,
      'tus-resumable': '1.0.0',
      'content-type': 'application/offset+octet-stream',
      'content-length': file.size,
      'upload-offset': 0,
    },
  });
  const [[response]] = await Promise.all([
    once(sent, 'response') as Promise<[IncomingMessage]>,
    pipeline(
      Array<Buffer>(file.size / BLOCK_BYTES)
        .fill(block)
        .values(),
      sent,
    ),
  ]);
  if (response.resume().statusCode !== 204) throw new Error(`upload: ${response.statusCode}`);
}

async function receive(base: string, file: FileRef, query: string): Promise<void> {
  const headers = { authorization: `Bearer ${USER}` };
  const sent = request(`${base}/content/bench/${fileKeyOf(file)}${query}`, { headers }).end();
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  let bytes = 0;
  response.on('data', (chunk: Buffer) => (bytes += chunk.length));
  await once(response, 'end');
  if (bytes !== file.size) throw new Error(`download: ${response.statusCode}, ${bytes} bytes`);
}
