/** Takes the bytes of a file from its owner, while a record refers to it. */
import { asyncIterator } from '@odradek/ports';
import type { FileRef } from '../../../files/reference.ts';
import { inTime } from '../../waiting.ts';
import type { StoredState } from '../api.ts';
import { FileError, fileIsGone } from '../contents/errors.ts';
import { PART_BYTES } from '../contents/layout.ts';
import type { FilePlace, UploadState } from './api.ts';
import { ownFile, required } from './lookups.ts';
import { textOf, type RunningUpload } from './parts.ts';
import type { Visitor } from './visitor.ts';

export const IDLE_MS = 30_000;
/** After this time an upload gives way if the server has no turn for others. */
const TURN_MS = 30_000;
const STOP_WAIT_MS = 3000;
/** A request that begins within a part writes that part again. So many of those bytes cost as much as a request. */
const REWRITTEN_BYTES_PER_REQUEST = 64 * 1024;

export async function uploadOf(visitor: Visitor, place: FilePlace): Promise<UploadState> {
  const file = await visitor.ask(() => required(ownFile(visitor, place)));
  await stopEarlier(visitor, place);
  return stateFor(file, await visitor.parts.contents.stateOf(place.room, file));
}

export async function append(
  visitor: Visitor,
  place: FilePlace,
  offset: number,
  body: AsyncIterable<Uint8Array>,
): Promise<UploadState> {
  const { references, contents, uploads } = visitor.parts;
  if (!Number.isSafeInteger(offset) || offset < 0)
    throw new FileError('Invalid', 'the offset must be a whole number');
  const file = await visitor.ask(() => required(ownFile(visitor, place)));
  const refused = await references.whyNoUpload(visitor.user, place.room, file);
  if (refused !== undefined)
    throw new FileError(
      refused.errorName === 'NotAllowed' ? 'NotAllowed' : 'TooLarge',
      refused.reason,
    );
  visitor.pay((offset % PART_BYTES) / REWRITTEN_BYTES_PER_REQUEST);
  await stopEarlier(visitor, place);
  const giveTurn = await visitor.takeTurn('upload');
  const stored = contents.append(place.room, file, offset, received(visitor, place, body));
  const running: RunningUpload = {
    stop() {
      visitor.end();
      return stored.catch(() => {});
    },
  };
  uploads.set(textOf(place), running);
  try {
    return stateFor(file, await stored);
  } finally {
    if (uploads.get(textOf(place)) === running) uploads.delete(textOf(place));
    giveTurn();
  }
}

/** That saves sending bytes again. Two requests at once do no harm, so it does not wait long. */
async function stopEarlier({ parts }: Visitor, place: FilePlace): Promise<void> {
  const stopped = parts.uploads.get(textOf(place))?.stop();
  if (stopped) await inTime(parts.services.clock, STOP_WAIT_MS, stopped).catch(() => {});
}

function stateFor({ size }: FileRef, state: StoredState): UploadState {
  if (state.status === 'gone') throw fileIsGone();
  return { size, offset: state.status === 'pending' ? state.offset : size };
}

async function* received(
  visitor: Visitor,
  place: FilePlace,
  body: AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  const { clock } = visitor.parts.services;
  const traffic = visitor.parts.traffic.upload;
  const chunks = body[asyncIterator]();
  const turnEndsMs = clock.monotonicMs() + TURN_MS;
  for (;;) {
    const next = await nextInTime(visitor, chunks);
    if (next.done) return;
    if (!visitor.isAllowed) await visitor.ask(() => required(ownFile(visitor, place)));
    traffic.bytes += next.value.length;
    yield next.value;
    const areOthersWaiting = traffic.turns.waitingCount > 0 && !traffic.turns.isFreeFor(undefined);
    if (areOthersWaiting && clock.monotonicMs() > turnEndsMs)
      throw new FileError('Unavailable', 'other uploads are waiting: go on later');
  }
}

/** Rejects at once when the request ends, also if its connection is silent. */
async function nextInTime(
  { changes }: Visitor,
  chunks: AsyncIterator<Uint8Array>,
): Promise<IteratorResult<Uint8Array>> {
  let isSettled = false;
  const settle = (): void => {
    isSettled = true;
    changes.notify();
  };
  const next = chunks.next();
  next.then(settle, settle);
  if (!(await changes.until(() => isSettled, IDLE_MS)))
    throw new FileError('Unavailable', `no bytes have arrived for ${IDLE_MS} ms`);
  return next.catch((cause: unknown) => {
    throw new FileError('Unavailable', 'the body of the request cannot be read', { cause });
  });
}
