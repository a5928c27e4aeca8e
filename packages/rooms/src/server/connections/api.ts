/** What a host tells a room server about a connection. */
import type { Connection } from '@odradek/ports';
import type { User } from '../../app/rules.ts';
import type { Doubt } from '../readers/queries/hidden-notice.ts';
import type { MaybePromise } from '../waiting.ts';
import type { SavedPage } from './saved-page.ts';

export interface Identity {
  readonly user: User;
  /** When the token ends, on the wall clock. */
  readonly expiresAtMs?: number | undefined;
}

/**
 * Finds the user of a connection with the app's `authenticate`. Undefined refuses. A failure means that it cannot be
 * known now. The server checks the result, limits the time, and asks again on `recheck`. It also gets the `request` and
 * the `connection` of `RoomServer.accept`, so that one function can serve all pages.
 */
export type Identify = (
  token: string | undefined,
  request: string,
  connection: Connection,
) => MaybePromise<Identity | undefined>;

/** Resolves at the end of the present turn of the event loop. */
export type EndOfTurn = () => Promise<void>;

/** What the server that has a page's socket knows of it. */
export interface Relayed {
  readonly request: string;
  readonly member: string;
  readonly doubt: Doubt | undefined;
}

/** A text is the request of a page whose socket is here, as `RoomServer.accept` has got it. */
export type Origin = string | Relayed;

export interface SuspendedPage {
  readonly connection: Connection;
  readonly identify: Identify;
  readonly saved: SavedPage;
}
