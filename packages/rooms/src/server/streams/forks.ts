/** A fork names the parts of other rooms that it inherits, and copies at most the beginning of one message. */
import { MESSAGES_MAX, StreamError, isJsonType, mediaTypeOf, type CreateRequest } from './api.ts';
import { NOTHING, noted, type Change } from './changes.ts';
import type { FollowedStream } from './followed-stream.ts';
import { isSamePosition, parsePosition, type StreamPosition } from './position.ts';
import { partsOf, type StreamReader } from './stream-reader.ts';
import {
  settingsOf,
  type Defaults,
  type Note,
  type Part,
  type StreamState,
} from './stream-state.ts';
import type { Call } from '../peers/calls/api.ts';
import type { InTopic } from '../peers/calls/same-topic.ts';
import type { FollowedStreams } from './followed-streams.ts';
import type { Lifetimes } from './lifetimes.ts';

const DEPTH_MAX = 32;

export interface Heritage {
  /** Without `fork`. */
  readonly settings: Note;
  readonly inherits: readonly Part[];
  /** The fork's first own message, if it begins within one of the source. */
  readonly prefix: readonly Uint8Array[];
  /** The last deletion of the source's room. */
  readonly deletedAt: number;
}

interface Source extends InTopic {
  readonly defaults: Defaults;
}

interface Wish extends Source {
  readonly request: Omit<CreateRequest, 'messages'>;
  readonly version: number;
  readonly writtenVersion: number;
}

/** These run on the server that has the source. */
export interface Sources {
  readonly heritageOf: Call<Wish, Heritage>;
  /** Notes in the source that it is forked. */
  readonly claim: Call<Source & Pick<Heritage, 'deletedAt'>, void>;
}

export function sourcesOf(
  streams: FollowedStreams,
  reader: StreamReader,
  lifetimes: Lifetimes,
): Sources {
  return {
    heritageOf: streams.atOwner('heritage', async (source, wish: Wish) => {
      await source.partition.sync();
      await lifetimes.expire(source);
      return heritageOf(reader, source, wish);
    }),
    claim: streams.atOwner('claim source', async (source, { defaults, deletedAt }) => {
      const decide: Change['decide'] = (now) => {
        if (now.deletedAt !== deletedAt)
          throw new StreamError('Conflict', 'the source was deleted');
        const note = sourceSettings(now, defaults);
        return note.isForked ? NOTHING : noted(now, { ...note, isForked: true });
      };
      await source.writer.change({ author: null, decide });
    }),
  };
}

const beyondEnd = (): StreamError => new StreamError('Invalid', 'the source has no such offset');

function sourceSettings(state: StreamState, defaults: Defaults): Note {
  if (state.note?.isDeleted) throw new StreamError('Conflict', 'the source was deleted');
  return settingsOf(state, defaults);
}

/** Finds out what a fork of the source's present state inherits. */
async function heritageOf(
  reader: StreamReader,
  source: FollowedStream,
  { defaults, request, version, writtenVersion }: Wish,
): Promise<Heritage> {
  const { offset, subOffset } = request.fork!;
  const { state } = source;
  const original = sourceSettings(state, defaults);
  const { contentType } = original;
  if (mediaTypeOf(request.contentType ?? contentType) !== mediaTypeOf(contentType))
    throw new StreamError('Conflict', `the source has the content type ${contentType}`);
  let from: StreamPosition = offset === undefined ? state.tail : parsePosition(offset);
  if (!(await reader.has(source, state, from))) throw beyondEnd();
  const prefix: Uint8Array[] = [];
  if (isJsonType(contentType)) {
    if (subOffset > MESSAGES_MAX) throw beyondEnd();
    for (let left = subOffset; left > 0;) {
      if (isSamePosition(from, state.tail)) throw beyondEnd();
      const { count, next } = await reader.read(source, {
        state,
        from,
        isJson: true,
        version,
        countMax: left,
      });
      [from, left] = [next, left - count];
    }
  } else if (subOffset > 0) {
    const { body } = await reader.read(source, {
      state,
      from,
      isJson: false,
      version: writtenVersion,
      countMax: 1,
    });
    if (subOffset > body.length) throw beyondEnd();
    prefix.push(body.subarray(0, subOffset));
  }
  if (from.depth + 1 > DEPTH_MAX)
    throw new StreamError('Invalid', `a fork can inherit from at most ${DEPTH_MAX} streams`);
  const inherits = partsOf(source.room, state).slice(0, from.depth + 1);
  inherits.push({ ...inherits.pop()!, until: from.offset });
  const { ttlSeconds, expiresAtMs } =
    (request.ttlSeconds ?? request.expiresAtMs) === undefined ? original : request;
  return {
    settings: { contentType, ttlSeconds, expiresAtMs },
    inherits,
    prefix,
    deletedAt: state.deletedAt,
  };
}
