/** Tells a user the status of some files, and waits for a change if they know it already. */
import { idInFileKey } from '../../../files/identity.ts';
import {
  STATUS_FILES_MAX,
  STATUS_WAIT_MS_MAX,
  type FileStatus,
  type StatusReply,
  type StatusRequest,
} from '../../../files/protocol.ts';
import type { FileRef } from '../../../files/reference.ts';
import { availabilityOf } from '../availability.ts';
import { FileError } from '../contents/errors.ts';
import type { FilePlace, FileVisit } from './api.ts';
import { isOwn, ownFile, visibleFile } from './lookups.ts';
import { textOf } from './parts.ts';
import type { Visitor } from './visitor.ts';

const LOOKUPS_AT_ONCE = 6;
/** Only the store tells of an upload at another server. A bucket charges for each question. */
const POLL_MS_MIN = 1000;
const POLL_MS_PER_FILE = 100;

interface Found {
  readonly place: FilePlace;
  readonly status: FileStatus;
  readonly file?: FileRef;
}

export async function statusesOf(
  visitor: Visitor,
  { files, waitMs = 0 }: StatusRequest,
): Promise<readonly FileStatus[]> {
  if (files.length > STATUS_FILES_MAX)
    throw new FileError('Invalid', `a request may name at most ${STATUS_FILES_MAX} files`);
  if (files.length > 1) visitor.pay(files.length - 1);
  const arrived = new Set<string>();
  const named = new Set(files.map(textOf));
  const unlisten = visitor.parts.contents.onArrival((room, key) => {
    if (!named.has(textOf({ room, key }))) return;
    arrived.add(textOf({ room, key }));
    visitor.changes.notify();
  });
  const lookUpAll = (): Promise<Found[]> =>
    visitor.ask(() => inGroups(files, (place) => lookUp(visitor, place)));
  try {
    let found = await lookUpAll();
    const isKnown = found.every(({ status }, at) => status === files[at]!.status);
    if (isKnown && waitMs > 0 && visitor.beginWaiting()) {
      // The time of the answer must not tell of a file that the user cannot see.
      const open = found.filter(
        ({ status, place, file }) =>
          status === 'pending' ||
          status === 'lost' ||
          (status === 'unknown' && !file && isOwn(visitor, place)),
      );
      const hasArrived = (): boolean => open.some(({ place }) => arrived.has(textOf(place)));
      await waitForChange(visitor, open, hasArrived, Math.min(waitMs, STATUS_WAIT_MS_MAX));
      found = await lookUpAll();
    }
    return found.map(({ status }) => status);
  } finally {
    unlisten();
  }
}

export function roomTagsOf({ roomsWithFiles, drafts, parts }: Visitor): StatusReply['rooms'] {
  const tags = Array.from(roomsWithFiles, (room) => ({ room, tag: parts.notices.tagOf(room) }));
  // Anybody can make up a draft for any room, so its tag must tell of no other file.
  for (const { room, key } of drafts)
    if (!roomsWithFiles.has(room))
      tags.push({ room, tag: parts.notices.tagOf(room, idInFileKey(key)) });
  return tags.length > 0 ? tags : undefined;
}

export function useOf(
  { drafts, orphans, parts }: Visitor,
  place: FilePlace,
): ReturnType<FileVisit['useOf']> {
  if (orphans.has(place)) return { wasUsed: true };
  if (!drafts.has(place)) return {};
  return { isUnused: true, mayReturn: parts.services.followedRows.mayExist || undefined };
}

async function lookUp(visitor: Visitor, place: FilePlace): Promise<Found> {
  const { contents, references, services } = visitor.parts;
  const { roomsWithFiles } = visitor;
  const isOwner = isOwn(visitor, place);
  const file = await (isOwner ? ownFile : visibleFile)(visitor, place);
  if (file !== undefined) {
    roomsWithFiles.add(place.room);
    const status = await availabilityOf(services, place.room, file);
    // Once the upload is complete, the owner has no more rights than others.
    const isHidden = isOwner && status === 'ready' && !(await visibleFile(visitor, place));
    return { place, file, status: isHidden ? 'unknown' : status };
  }
  // The owner's device may still have bytes that it must erase, too.
  const isGone = isOwner && (await contents.isGone(place.room, idInFileKey(place.key)));
  // That device also keeps a file whose record was removed before the upload.
  const mayBeOrphan = isOwner && !isGone;
  if (mayBeOrphan && (await references.firstUseMs(place.room, place.key)) !== undefined) {
    roomsWithFiles.add(place.room);
    visitor.orphans.add(place);
  } else if (mayBeOrphan) visitor.drafts.add(place);
  return { place, status: isGone ? 'gone' : 'unknown' };
}

async function waitForChange(
  visitor: Visitor,
  open: readonly Found[],
  hasArrived: () => boolean,
  waitMs: number,
): Promise<void> {
  const { services, contents, uploads, idleWaitMs } = visitor.parts;
  const startMs = services.clock.monotonicMs();
  const pollMs = Math.max(POLL_MS_MIN, open.length * POLL_MS_PER_FILE);
  const hasChanged = async ({ place, file }: Found): Promise<boolean> =>
    file === undefined
      ? (await ownFile(visitor, place)) !== undefined
      : (await contents.statusOf(place.room, file)) !== 'pending';
  const leftMs = (): number => {
    const isArriving = open.some(({ place }) => uploads.has(textOf(place)));
    const allowedMs = isArriving ? waitMs : Math.min(waitMs, idleWaitMs);
    return Math.floor(startMs + allowedMs - services.clock.monotonicMs());
  };
  while (leftMs() > 0) {
    if (await visitor.changes.until(hasArrived, Math.min(pollMs, leftMs()))) return;
    if (leftMs() > 0 && (await inGroups(open, hasChanged)).includes(true)) return;
  }
}

async function inGroups<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += LOOKUPS_AT_ONCE)
    results.push(...(await Promise.all(items.slice(at, at + LOOKUPS_AT_ONCE).map(work))));
  return results;
}
