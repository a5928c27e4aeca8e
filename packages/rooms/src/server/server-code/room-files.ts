/** `attach` and `readFile` of the app's server code. */
import { asyncIterator } from '@odradek/ports';
import type { User } from '../../app/user.ts';
import { fileKeyOf, newServerFileId } from '../../files/identity.ts';
import {
  FILE_NAME_LENGTH_MAX,
  fileTypeOf,
  isFileRef,
  type FileRef,
} from '../../files/reference.ts';
import { waitForErasures } from '../erasure/file-barrier.ts';
import type { Files } from '../files/api.ts';
import { availabilityOf } from '../files/availability.ts';
import {
  FileError,
  FilePending,
  fileIsGone,
  fileIsLost,
  isFull,
} from '../files/contents/errors.ts';
import type { Services } from '../services.ts';
import type {
  AttachFileOptions,
  FileSource,
  FileStream,
  ReadFileOptions,
  WebStream,
} from './file-api.ts';

const WAIT_MS_MAX = 600_000;
/** For an upload that ends at another server. */
const POLL_MS = 1000;

function filesOf({ files }: Services): Files {
  if (files === undefined)
    throw new RangeError('the app has no files: list the fields in `files` of a topic or table');
  return files;
}

export async function attachFile(
  services: Services,
  room: string,
  body: FileSource,
  options: AttachFileOptions,
): Promise<FileRef> {
  const { contents } = filesOf(services);
  const { name, type, owner = null } = options ?? {};
  if (typeof name !== 'string' || name.length > FILE_NAME_LENGTH_MAX)
    throw new RangeError(`a file needs a \`name\` of at most ${FILE_NAME_LENGTH_MAX} characters`);
  if (typeof type !== 'string') throw new RangeError("a file needs a `type`, such as 'image/png'");
  if (owner !== null && (typeof owner !== 'string' || owner === ''))
    throw new RangeError('`owner` must be the id of a user');
  await waitForErasures(services, room, owner);
  const file = { id: newServerFileId(services.random, owner), name, type: fileTypeOf(type) };
  try {
    return await contents.write(room, file, onlyBytes(chunksOf(body)));
  } catch (error) {
    if (!isFull(error)) throw error;
    services.warnings.warn('the store of files is full', { error });
    throw new FileError('Full', 'the store of files is full', { cause: error });
  }
}

type Chunks = AsyncIterable<unknown> | readonly unknown[];

function chunksOf(body: FileSource): Chunks {
  if (ArrayBuffer.isView(body)) return [body];
  if (typeof body === 'object' && body !== null) {
    if ('byteLength' in body) return [new Uint8Array(body)];
    if ('getReader' in body) return chunksOfStream(body);
    if (asyncIterator in body) return body;
    if (typeof body.stream === 'function') return chunksOfStream(body.stream());
  }
  throw new TypeError('a file must be bytes, a Blob or a stream');
}

async function* chunksOfStream(stream: WebStream): AsyncIterable<unknown> {
  const reader = stream.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    // If the stream has failed, this repeats the error of `read`.
    reader.cancel().catch(() => {});
  }
}

async function* onlyBytes(chunks: Chunks): AsyncIterable<Uint8Array> {
  for await (const chunk of chunks) {
    if (!ArrayBuffer.isView(chunk))
      throw new TypeError(`the stream of a file must give bytes, but has given: ${typeof chunk}`);
    yield new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  }
}

export async function readFile(
  services: Services,
  room: string,
  file: FileRef,
  { range = { start: 0 }, waitMs = 0 }: ReadFileOptions,
  user: User | undefined,
): Promise<FileStream> {
  const { contents, references } = filesOf(services);
  if (!isFileRef(file)) throw new TypeError('this is no reference to a file');
  if (!(typeof waitMs === 'number' && waitMs >= 0 && waitMs <= WAIT_MS_MAX))
    throw new RangeError(`\`waitMs\` is ${waitMs}: use 0 to ${WAIT_MS_MAX}`);
  const { start, end = file.size } = range;
  const key = fileKeyOf(file);
  const untilMs = services.clock.monotonicMs() + waitMs;
  // These are closed with the server.
  const { changes } = services.logs.state.partition;
  let hasArrived = false;
  const unlisten = contents.onArrival((_, arrived) => {
    hasArrived ||= arrived === key;
    changes.notify();
  });
  try {
    for (;;) {
      hasArrived = false;
      if (user !== undefined && (await references.visibleTo(user, room, key)) === undefined)
        throw new FileError('Missing', 'no record that the user can see refers to this file');
      const chunks = await contents.read(room, file, { start, end });
      if (chunks !== undefined) return streamOf(chunks, end - start);
      if (await contents.isGone(room, file.id)) throw fileIsGone();
      if ((await references.find(room, key)) === undefined)
        throw new FileError('Missing', 'the room has no such file, and no record refers to it');
      const status = await availabilityOf(services, room, file);
      if (status === 'lost') throw fileIsLost();
      if (status !== 'pending') continue;
      const leftMs = Math.floor(untilMs - services.clock.monotonicMs());
      if (leftMs <= 0) throw new FilePending({ room, key });
      await changes.until(() => hasArrived, Math.min(POLL_MS, leftMs));
    }
  } finally {
    unlisten();
  }
}

function streamOf(chunks: AsyncIterable<Uint8Array>, size: number): FileStream {
  let isUsed = false;
  const stream: FileStream = {
    [asyncIterator]() {
      if (isUsed) throw new TypeError('the stream has been read: call `readFile` again');
      isUsed = true;
      return chunks[asyncIterator]();
    },
    async bytes() {
      const bytes = new Uint8Array(size);
      let offset = 0;
      for await (const chunk of stream) {
        bytes.set(chunk, offset);
        offset += chunk.length;
      }
      return bytes;
    },
  };
  return stream;
}
