/** An idle request of a page, as plain data. A later server can go on with it. */
import type { Position } from '../../records/room-record.ts';

export type SavedRequest = {
  readonly id: number;
  readonly topic: string;
  /** The end of the partition. The page has everything of the room before it. */
  readonly nextOffset: number;
} & (
  | {
      readonly type: 'follow';
      readonly last: number | undefined;
      readonly changes?: boolean | undefined;
      readonly references?: boolean | undefined;
    }
  | {
      readonly type: 'query';
      /** The `topic` of the `follow`. */
      readonly name: string;
      readonly wishes: QueryWishes;
      readonly answer: SavedAnswer;
    }
  | { readonly type: 'erasures'; readonly after?: Position | undefined }
  | { readonly type: 'count'; readonly unread: Unread }
);

/** As in the page's `follow`. */
export interface QueryWishes {
  readonly changes?: boolean | undefined;
  readonly differs?: boolean | undefined;
  readonly views?: boolean | undefined;
  readonly lists?: boolean | undefined;
  readonly references?: boolean | undefined;
  readonly patches?: boolean | undefined;
}

/** It is small for an answer of any size. Each kind of answer has some of the fields. */
export interface SavedAnswer {
  readonly count?: number;
  readonly digest?: number;
  readonly plainDigest?: number;
  /** The summary that the page has: its count, or a hash. */
  readonly told?: number | undefined;
  readonly stamp?: number;
  /** As in `Outlet`. */
  readonly shift?: number | undefined;
  /** As in `QuerySender`. */
  readonly lacksNewerRows?: true | undefined;
  readonly edge?: string | undefined;
}

export interface Unread {
  readonly count: number;
  readonly readOffset: number;
  readonly lastOffset: number;
}
