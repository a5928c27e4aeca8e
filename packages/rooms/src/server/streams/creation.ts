/** Creates a stream or a fork, or confirms that it exists as the request wants it. */
import { uuidFromBytes, uuidToBase64 } from '@odradek/protocol/core';
import type { MatchedRules } from '../../app/rules.ts';
import { problemOfRoom } from '../../records/keys.ts';
import { StreamError, isJsonType, mediaTypeOf, type CreateRequest } from './api.ts';
import { creating, writes } from './changes.ts';
import type { FollowedStream } from './followed-stream.ts';
import type { VisitParts } from './parts.ts';
import type { Rights } from './rights.ts';
import { expiryOf, isEmpty, type Defaults, type Note, type StreamState } from './stream-state.ts';

interface Visit {
  readonly parts: VisitParts;
  readonly rights: Rights;
  readonly stream: FollowedStream;
  readonly defaults: Defaults;
  readonly version: number;
  readonly writtenVersion: number;
  defaultsOf(rules: MatchedRules): Defaults;
  mayWrite(messages: readonly Uint8Array[], closes: boolean): Promise<void>;
}

/** Resolves with whether the stream is new. */
export async function create(visit: Visit, request: CreateRequest): Promise<boolean> {
  const { stream, defaults } = visit;
  const isNew =
    isEmpty(stream.state) && (await (request.fork ? createFork : createPlain)(visit, request));
  if (!isNew && !isAsWanted(stream.state, defaults, request))
    throw new StreamError('Conflict', 'the stream exists with other settings');
  return isNew;
}

function isAsWanted({ note }: StreamState, defaults: Defaults, request: CreateRequest): boolean {
  const { contentType, ttlSeconds, expiresAtMs, closedAt, fork, isDeleted }: Note =
    note ?? defaults;
  if (isDeleted)
    throw new StreamError('Conflict', 'the stream was deleted, but its forks still need it');
  const wantedType = request.contentType ?? (fork ? contentType : defaults.contentType);
  const inheritsExpiry = fork && (request.ttlSeconds ?? request.expiresAtMs) === undefined;
  return (
    mediaTypeOf(wantedType) === mediaTypeOf(contentType) &&
    (inheritsExpiry ||
      (request.ttlSeconds === ttlSeconds && request.expiresAtMs === expiresAtMs)) &&
    request.closes === (closedAt !== undefined) &&
    (['room', 'offset', 'subOffset'] as const).every(
      (name) => request.fork?.[name] === fork?.[name],
    )
  );
}

async function createPlain(visit: Visit, request: CreateRequest): Promise<boolean> {
  const { stream, defaults } = visit;
  const { contentType = defaults.contentType, ttlSeconds, expiresAtMs } = request;
  const settings = { contentType, ttlSeconds, expiresAtMs };
  const messages = await request.messages(contentType);
  // Such a request only appends, or asks whether the stream is there, as clients do first.
  const isImplied =
    defaults.exists && isAsWanted(stream.state, defaults, { ...request, closes: false });
  if (isImplied && messages.length === 0 && !request.closes) return false;
  if (!isImplied) await mayCreate(visit, settings);
  await visit.mayWrite(messages, request.closes);
  return write(
    visit,
    isImplied ? { contentType: defaults.contentType } : settings,
    messages,
    request.closes,
  );
}

async function createFork(visit: Visit, request: CreateRequest): Promise<boolean> {
  const { stream, rights, parts } = visit;
  const { topic, room } = stream;
  const sourceRoom = request.fork!.room;
  const problem =
    sourceRoom === room ? 'a stream cannot be its own source' : problemOfRoom(sourceRoom);
  if (problem !== undefined) throw new StreamError('Invalid', problem);
  const defaults = visit.defaultsOf(await rights.toRead(sourceRoom));
  const source = { topic, room: sourceRoom, defaults };
  const { messages: ownMessages, ...wanted } = request;
  const { settings, inherits, prefix, deletedAt } = await parts.sources.heritageOf({
    ...source,
    request: wanted,
    version: visit.version,
    writtenVersion: visit.writtenVersion,
  });
  // After the fork's end is fixed, so that it inherits nothing that was written when the right was gone.
  await rights.toRead(sourceRoom);
  await rights.to('fork', sourceRoom);
  await mayCreate(visit, settings);
  const messages = [...prefix, ...(await ownMessages(settings.contentType))];
  await visit.mayWrite(messages, request.closes);
  const id = uuidToBase64(uuidFromBytes(parts.services.random.bytes(16)));
  const fork = { ...request.fork!, id, inherits, since: stream.partition.nextOffset };
  await parts.lifetimes.setReference(topic, fork, room);
  let mayExist = true;
  try {
    await parts.sources.claim({ ...source, deletedAt });
    return (mayExist = await write(visit, { ...settings, fork }, messages, request.closes));
  } catch (error) {
    mayExist = !(error instanceof StreamError) || error.problem === 'Unavailable';
    throw error;
  } finally {
    if (!mayExist) await parts.lifetimes.removeReference(topic, fork);
  }
}

async function mayCreate({ stream, rights, parts }: Visit, settings: Note): Promise<void> {
  const { contentType, ttlSeconds, expiresAtMs } = settings;
  await rights.to('create', stream.room, { contentType, ttlSeconds, expiresAtMs });
  const { format } = parts.services.app.topics.get(stream.topic)!.value;
  if (format?.serde === 'json' && !isJsonType(contentType))
    throw new StreamError(
      'Conflict',
      `${stream.topic} has JSON, so its streams must be application/json`,
    );
}

async function write(
  { stream, rights, parts, writtenVersion }: Visit,
  note: Note,
  messages: readonly Uint8Array[],
  closes: boolean,
): Promise<boolean> {
  const expiryMs = expiryOf({ note, usedMs: parts.services.clock.wallTimeMs() });
  // First, because a crash between the two must not leave a stream that nobody deletes.
  if (expiryMs !== Infinity) await parts.lifetimes.queues.add(stream.topic, stream.room, expiryMs);
  const change = { ...creating(rights.userId, note, messages, closes), version: writtenVersion };
  return writes((await stream.writer.change(change)).step);
}
