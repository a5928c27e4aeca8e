/**
 * What a server knows about an idle page, as plain data. With it, a later server on the same logs goes on serving the
 * page's connection, and the page notices nothing.
 */
import type { PublicUser } from '../../wire/messages.ts';
import type { SavedRequest } from '../readers/saved-request.ts';

export interface SavedPage {
  readonly user: PublicUser;
  readonly member: string;
  readonly writer: string;
  readonly login: SavedLogin;
  /** When the rules must be asked again, on the wall clock. */
  readonly recheckAtMs: number;
  /** Whether the page has stopped answering, so that others do not see its presence. */
  readonly isHidden: boolean;
  readonly rooms: readonly SavedRoom[];
  /** The tags of the rooms whose files the page has. */
  readonly copies?: readonly string[];
}

export interface SavedLogin {
  readonly token: string | undefined;
  /** On the wall clock. */
  readonly expiresAtMs: number | undefined;
  /** Of the user for whom the views were evaluated, if the app has any. */
  readonly userHash?: string | undefined;
}

export interface SavedRoom extends SavedRight, SavedPresence {
  readonly name: string;
  readonly requests: readonly SavedRequest[];
}

export interface SavedRight {
  /** Why the page may not read the room. */
  readonly denial?: string | undefined;
  /** The decision was already too old when the page was last resumed, and has not been needed since. */
  readonly isDormant?: boolean;
}

export interface SavedPresence {
  /** The page's own state, in JSON. */
  readonly state?: string | undefined;
  /** How many members the page knows, if it watches the room. */
  readonly knownMembers?: number | undefined;
}
