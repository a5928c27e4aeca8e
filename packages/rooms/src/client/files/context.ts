import type { Clock, Random } from '@odradek/ports';
import type { MadeAt } from '../storage/format.ts';
import type { RoomStorage } from '../storage/storage.ts';
import type { Catalog } from './catalog.ts';
import type { Blobs, FileServer, News, Tabs } from './ports.ts';
import type { RoomTags } from './room-tags.ts';

/** What the parts of one client's files share. */
export interface FilesContext {
  readonly clock: Clock;
  readonly random: Random;
  readonly blobs: Blobs;
  readonly tags: RoomTags;
  readonly server: FileServer;
  readonly storage: RoomStorage;
  readonly outbox: RoomStorage;
  readonly catalog: Catalog;
  /** As in borrowed-drafts.ts. */
  readonly borrowed: { madeAt(): Promise<MadeAt | undefined>; decideAll(): Promise<void> };
  readonly tabs: Tabs;
  user(): string | undefined;
  isOnline(): boolean;
  isLeading(): boolean;
  /** Whether the session has yet to find out if a restore has lost some of the kept writes. */
  hasUnverifiedWrites(): boolean;
  /** As in front/round-trips.ts. Resolves with false if the session is too old for that, and rejects if the connection ends. */
  makeRoundTrip(): Promise<boolean>;
  /** Reaches all tabs. */
  tell(news: News): void;
  report(error: unknown): void;
  /** As in `Work`, for work that nobody waits for. */
  onFailure(error: unknown, failures: number): void;
}
