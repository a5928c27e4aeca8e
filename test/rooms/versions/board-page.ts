/** The page of the board. Its address names its user and its version: `#ann/2`. */
import { openRooms } from '@odradek/web/app';
import { RELEASES, type Version } from './releases.ts';

declare const location: { readonly hash: string };

export interface Board {
  /** Writes a note, a like if the version has them, and a new card, and moves the card `moved`. */
  write(id: string, moved: string): Promise<void>;
  status(): { pending: number; refused: number; outdated?: string | undefined };
  /** What the page shows. */
  copy(): { cards: Record<string, unknown>; notes: unknown[]; likes: unknown[] };
  errors(): string[];
}

const [user, number] = location.hash.slice(1).split('/') as [string, string];
const version = Number(number) as Version;
const { cards, notes, likes } = RELEASES[version];
const errors: string[] = [];
const rooms = await openRooms({
  ...{ name: user, user, url: '/bus', transport: 'websocket' },
  credentials: async () => user,
  userOfToken: (token) => token,
  onError: (error) => errors.push((error as { errorName?: string }).errorName ?? String(error)),
});
const room = rooms.room('board');
const rows = room.rows(cards);
const timelines = [notes, likes].map((it) => it && room.timeline(it, { last: Infinity }));
for (const store of [rows, ...timelines]) store?.subscribe(() => {});
const field = version === 3 ? 'status' : 'column';
const added = version === 1 ? {} : { priority: version };

export const board: Board = {
  async write(id, moved) {
    await Promise.all([
      room.publish(notes, { value: { id, ...added } }),
      likes && room.publish(likes, { value: { id } }),
      room.publish(cards, { key: id, value: { [field]: 'new', ...added } }),
      room.update(cards, moved, { [field]: id }),
    ]);
  },
  status: () => rooms.getSnapshot(),
  copy() {
    const [ofNotes, ofLikes] = timelines.map(
      (it) => it?.getSnapshot().messages.map(({ value }) => value) ?? [],
    );
    const entries = Array.from(rows.getSnapshot().rows, ([key, { value }]) => [key, value]);
    return { cards: Object.fromEntries(entries), notes: ofNotes!, likes: ofLikes! };
  },
  errors: () => errors,
};
