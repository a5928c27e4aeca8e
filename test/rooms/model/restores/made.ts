/** What the model knows of a write. */
import type { Room, RoomWrite } from '@odradek/rooms/client';
import type { User } from './user.ts';

export type Writing = (room: Room, key: string, text: string) => Promise<RoomWrite>;

export interface Made {
  readonly user: User;
  /** That of its latest attempt. */
  id: string;
  readonly key: string;
  readonly text: string;
  readonly hides: boolean;
  readonly cancel: RoomWrite['cancel'];
  isSettled: boolean;
  isCancelled: boolean;
  mayBeRefused: boolean;
}
