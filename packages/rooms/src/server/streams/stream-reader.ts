/** Reads the messages behind a position, through the store. Nothing that was removed is skipped in silence. */
import { lifted, versionOf } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode } from '@odradek/protocol/core';
import { problemOfJson } from '../../records/json.ts';
import { withNumbersOf } from '../admission/exact-numbers.ts';
import type { Services } from '../services.ts';
import { Turns } from '../users/turns.ts';
import { StreamError } from './api.ts';
import { ChunkCache, type Chunk } from './chunk-cache.ts';
import type { FollowedStream } from './followed-stream.ts';
import {
  START,
  formatPosition,
  isSamePosition,
  positionOf,
  type StreamPosition,
} from './position.ts';
import { isOfStream, type Part, type StreamState } from './stream-state.ts';
import { partReads, type PartReads, type PartRecord } from './part-reads.ts';

/** A chunk ends with the read of the log that brings it to this size. */
const CHUNK_BYTES = 256 * 1024;
/** Only a large record makes a chunk larger. */
export const CHUNK_BYTES_USUAL_MAX = 2 * CHUNK_BYTES;
const CHUNK_MESSAGES_MAX = 2048;
/** So many chunks are put together at a time, which bounds their memory. */
const TURNS = 8;
const JSON_NULL = Uint8Array.of(0x6e, 0x75, 0x6c, 0x6c);
const BYTE_ORDER_MARK_START = 0xef;
const [COMMA, OPEN_ARRAY, CLOSE_ARRAY] = [0x2c, 0x5b, 0x5d];

export interface Wanted {
  readonly state: StreamState;
  readonly from: StreamPosition;
  readonly isJson: boolean;
  /** Earlier messages are migrated to it. A chunk ends in front of a later one. */
  readonly version: number;
  readonly countMax?: number;
}

const gone = (): StreamError =>
  new StreamError(
    'Gone',
    'the records at this offset are not in the stream any more: read from -1',
  );

/** By depth. The last are the stream's own events. */
export const partsOf = (room: string, { note, deletedAt, tail }: StreamState): Part[] => [
  ...(note?.fork?.inherits ?? []),
  { room, deletedAt, since: note?.fork?.since ?? 0, until: tail.offset },
];

/** Copies the messages. Those of JSON each get a comma in front. */
function packed(messages: readonly Uint8Array[], isJson: boolean, spareBytes = 0): Uint8Array {
  const commas = isJson ? messages.length : 0;
  const all = new Uint8Array(
    messages.reduce((sum, { length }) => sum + length, commas + spareBytes),
  );
  let at = 0;
  for (const message of messages) {
    if (isJson) all[at++] = COMMA;
    all.set(message, at);
    at += message.length;
  }
  return all;
}

/** Takes results of `packed`. */
function bodyOf(pieces: readonly Uint8Array[], isJson: boolean): Uint8Array {
  if (!isJson) return pieces.length === 1 ? pieces[0]! : packed(pieces, false);
  const body = packed(pieces, false, pieces.some(({ length }) => length > 0) ? 1 : 2);
  [body[0], body[body.length - 1]] = [OPEN_ARRAY, CLOSE_ARRAY];
  return body;
}

function parses(value: Uint8Array): boolean {
  try {
    JSON.parse(utf8Decode(value));
    return value[0] !== BYTE_ORDER_MARK_START;
  } catch {
    return false;
  }
}

export class StreamReader {
  readonly #services: Services;
  readonly #turns = new Turns(TURNS);
  readonly #cache: ChunkCache;
  readonly #parts: PartReads;

  constructor(services: Services, cachedBytes: number | undefined) {
    this.#services = services;
    this.#parts = partReads(services);
    this.#cache = new ChunkCache(cachedBytes);
  }

  read(stream: FollowedStream, wanted: Wanted): Chunk | Promise<Chunk> {
    const { state, from, isJson, countMax } = wanted;
    if (isSamePosition(from, state.tail))
      return { body: bodyOf([], isJson), count: 0, leftOut: 0, next: from };
    const read = async (): Promise<Chunk> => {
      // Outside the turns, because an offset that never was takes a second.
      if (!(await this.has(stream, state, from))) throw gone();
      return this.#turns.run(stream, () => this.#read(stream, wanted));
    };
    if (countMax !== undefined) return read();
    const revisions = partsOf(stream.room, state).map(({ room }) =>
      this.#parts.revision({ topic: stream.topic, room }),
    );
    // A new stream in the same room has another tail.
    const key = `${stream.id} ${state.tail.offset} ${isJson} ${wanted.version} ${from.depth} ${from.offset} ${from.stamp}`;
    return Promise.all(revisions).then((all) => this.#cache.get(`${key} ${all.join()}`, read));
  }

  /** Whether the stream has had this position, and retention has removed nothing behind it. */
  async has(
    stream: FollowedStream,
    state: StreamState,
    position: StreamPosition,
  ): Promise<boolean> {
    if (isSamePosition(position, START) || isSamePosition(position, state.tail)) return true;
    const { depth, offset } = position;
    const part = partsOf(stream.room, state)[depth];
    if (part === undefined || offset <= part.deletedAt) return false;
    return this.#parts.has({ topic: stream.topic, ...part, ...position });
  }

  async #read(stream: FollowedStream, wanted: Wanted): Promise<Chunk> {
    const { state, from, isJson, countMax = CHUNK_MESSAGES_MAX } = wanted;
    const pieces: Uint8Array[] = [];
    let [next, left, count, bytes] = [from, countMax, 0, 0];
    let leftOut = 0;
    for (const [depth, part] of partsOf(stream.room, state).entries()) {
      if (depth < from.depth) continue;
      const place = { topic: stream.topic, ...part };
      const after = depth === next.depth ? next.offset : part.since - 1;
      const { offsets, logStart } = await this.#parts.offsets({ ...place, after, count: left + 1 });
      // A reader from the start gets what retention has left.
      const mayLose = (): boolean => next.offset < 0;
      if (after + 1 < logStart && after < part.until && !mayLose()) throw gone();
      for (let at = 0; at < offsets.length;) {
        if (left === 0 || bytes >= CHUNK_BYTES)
          return { body: bodyOf(pieces, isJson), count, leftOut, next };
        const some = offsets.slice(at, at + left);
        const read = await this.#parts.read({ ...place, offsets: some });
        if (read.records.length < read.count && !mayLose()) throw gone();
        const newer = read.records.find(
          (record) => record.value !== null && versionOf(record) > wanted.version,
        );
        const records = newer ? read.records.slice(0, read.records.indexOf(newer)) : read.records;
        const messages = records
          .map((record) => this.#messageIn(stream, record, wanted))
          .filter((message) => message !== null);
        // A message is a view of its batch, which can be far larger, and must not stay in memory during the next reads.
        pieces.push(packed(messages, isJson));
        bytes += pieces.at(-1)!.length;
        count += messages.length;
        if (messages.length < records.length)
          leftOut +=
            records.filter(({ value }) => isJson || value !== null).length - messages.length;
        const last = records.at(-1);
        if (last !== undefined) next = positionOf(depth, last);
        if (newer !== undefined) {
          if (count + leftOut === 0) throw this.#tooNew(stream, newer, depth);
          return { body: bodyOf(pieces, isJson), count, leftOut, next };
        }
        at += read.count;
        left -= read.count;
      }
    }
    return { body: bodyOf(pieces, isJson), count, leftOut, next: state.tail };
  }

  #tooNew({ topic }: FollowedStream, record: PartRecord, depth: number): StreamError {
    const version = versionOf(record);
    const subject = `the next message has version ${version}`;
    if (version <= (this.#services.app.topics.get(topic)!.version ?? 1))
      return new StreamError('Conflict', `${subject}: read with ?version=${version}`);
    const behind = formatPosition(positionOf(depth, record));
    return new StreamError(
      'Unavailable',
      `${subject}, which this server lacks: try again, or skip it with the offset ${behind}`,
    );
  }

  /** Null leaves the record out. */
  #messageIn(
    stream: FollowedStream,
    record: PartRecord,
    { isJson, version }: Wanted,
  ): Uint8Array | null {
    const value = isJson ? this.#jsonOf(stream, record) : record.value;
    if (value === null || record.value === null || versionOf(record) === version) return value;
    const { app, warnings } = this.#services;
    try {
      const migrated = lifted(app.topics.get(stream.topic)!, record, version).value!;
      if (isJson && !parses(migrated)) throw new SyntaxError('the result is no JSON');
      return isJson ? withNumbersOf(value, migrated) : migrated;
    } catch (error) {
      warnings.warn('readers over HTTP do not get a record that cannot be migrated', {
        topic: stream.topic,
        room: stream.room,
        offset: record.offset,
        problem: messageOf(error),
      });
      return null;
    }
  }

  /** One record that is no JSON would spoil the whole response, and could pose as several messages. */
  #jsonOf({ topic, room }: FollowedStream, record: PartRecord): Uint8Array | null {
    const { value, offset } = record;
    if (value === null) return JSON_NULL;
    const problem =
      problemOfJson(value, this.#services.app.limits.jsonDepth) ??
      (isOfStream(record) || parses(value) ? undefined : 'it is no JSON');
    if (problem === undefined) return value;
    const message = 'readers over HTTP do not get a record in a stream of JSON';
    this.#services.warnings.warn(message, { topic, room, offset, problem });
    return null;
  }
}
