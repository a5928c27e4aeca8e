import type { SavedPage } from '@odradek/rooms/server';

/** All that an object needs to go on serving a page after a sleep. */
export interface SleepingPage {
  readonly remoteAddress: string;
  readonly request: string;
  readonly bufferedBytes: number;
  readonly saved: SavedPage;
}
