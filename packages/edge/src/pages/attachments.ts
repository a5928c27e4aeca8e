/**
 * Keeps a page with its WebSocket while the object sleeps. Cloudflare holds such an attachment in memory, so it costs no
 * row. Every deployment closes all WebSockets, so the format has no versions.
 *
 * A page that is too large for an attachment goes into the storage. It has cookies and tokens, and Cloudflare keeps a
 * history of the storage. So it is encrypted with a key that only the attachment has, and that ends with the connection.
 */
import { joinedCopy } from '@odradek/ports/joined';
import type { SavedPage } from '@odradek/rooms/server';
import type { HibernatingSocket, ObjectState } from '../runtime.ts';
import { decryptPage, encryptPage } from './page-cipher.ts';
import type { SleepingPage } from './sleeping-page.ts';

/** Each waking deletes all keys with this prefix. Earlier versions do so too, which cleans up after a rollback. */
const PREFIX = 'odradek.rooms-of.';
/** A value in the storage may have 2 MB. */
const PIECE_BYTES = 1024 * 1024;

/** What decides whether an event of the socket wakes the object. */
export interface PageSummary {
  readonly isHidden: boolean;
  readonly showsPresence: boolean;
}

/** Stands for a page that is in the storage. Its size does not depend on what the page has sent. */
interface StoredPage extends PageSummary {
  readonly secret: readonly number[];
  readonly pieceKeys: readonly string[];
}

/** A socket has none while the object is awake. So after a crash, no page is resumed with an outdated state. */
type Attachment = SleepingPage | StoredPage;

type Storage = ObjectState['storage'];

const attachmentOf = (socket: HibernatingSocket): Attachment | undefined =>
  (socket.deserializeAttachment() ?? undefined) as Attachment | undefined;

const summarize = ({ isHidden, rooms }: SavedPage): PageSummary => ({
  isHidden,
  showsPresence: !isHidden && rooms.some(({ state }) => state !== undefined),
});

/** Undefined if no page sleeps on this socket. */
export function summaryOf(socket: HibernatingSocket): PageSummary | undefined {
  const attachment = attachmentOf(socket);
  return attachment !== undefined && 'saved' in attachment
    ? summarize(attachment.saved)
    : attachment;
}

/** Rejects if the page needs the storage, and the storage fails. */
export async function attach(
  socket: HibernatingSocket,
  page: SleepingPage,
  storage: Storage,
): Promise<void> {
  try {
    socket.serializeAttachment(page);
  } catch {
    socket.serializeAttachment(await store(page, storage));
  }
}

async function store(page: SleepingPage, storage: Storage): Promise<StoredPage> {
  const { secret, bytes } = await encryptPage(page);
  const pieceKeys: string[] = [];
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    const key = `${PREFIX}${page.saved.member}.${pieceKeys.length}`;
    pieceKeys.push(key);
    await storage.put(key, bytes.slice(at, at + PIECE_BYTES));
  }
  return { ...summarize(page.saved), secret, pieceKeys };
}

/** Deletes what the storage has of a page whose connection has ended during a sleep. */
export async function discard(socket: HibernatingSocket, storage: Storage): Promise<void> {
  const attachment = attachmentOf(socket);
  if (attachment === undefined || 'saved' in attachment) return;
  socket.serializeAttachment(null);
  await Promise.all(attachment.pieceKeys.map((key) => storage.delete(key)));
}

/** Removes the attachments, and returns their pages. A socket has none after a crash, or if `onUnreadable` was called. */
export async function detachAll(
  sockets: Iterable<HibernatingSocket>,
  storage: Storage,
  onUnreadable: (error: unknown) => void,
): Promise<Map<HibernatingSocket, SleepingPage | undefined>> {
  const stored = (await storage.list({ prefix: PREFIX })) as Map<string, Uint8Array>;
  await Promise.all(Array.from(stored.keys(), (key) => storage.delete(key)));
  const detach = async (socket: HibernatingSocket): Promise<SleepingPage | undefined> => {
    const attachment = attachmentOf(socket);
    socket.serializeAttachment(null);
    if (attachment === undefined || 'saved' in attachment) return attachment;
    try {
      // If a piece is missing, the decryption fails.
      const pieces = attachment.pieceKeys.flatMap((key) => stored.get(key) ?? []);
      return await decryptPage({ secret: attachment.secret, bytes: joinedCopy(pieces) });
    } catch (error) {
      onUnreadable(error);
      return undefined;
    }
  };
  return new Map(
    await Promise.all(
      Array.from(sockets, async (socket) => [socket, await detach(socket)] as const),
    ),
  );
}
