/** What the parts of an entrance share. Each keeps what the next owner of a room has to be told. */
import type { PageConnection } from '../../connections/page-connection.ts';
import type { Account } from '../../users/accounts.ts';
import type { Allowance } from '../../users/allowance.ts';
import type { Route } from './route.ts';

export interface RoutedRoom {
  readonly name: string;
  route: Route;
  /** One for being joined, and one for each request and write. */
  uses: number;
  isJoined: boolean;
  isWatched: boolean;
}

export type RoomFilter = (room: RoutedRoom) => boolean;

export interface Routing {
  readonly page: PageConnection;
  /** These two count for all owners together. Each owner, also this server, counts its own part besides. */
  readonly account: Account;
  readonly allowance: Allowance;
  readonly routes: {
    /** `release` must follow. */
    use(name: string): RoutedRoom;
    release(room: RoutedRoom): void;
  };
}
