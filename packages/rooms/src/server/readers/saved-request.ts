/** An idle request of a page, as plain data. A later server can go on with it. */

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
    }
  | { readonly type: 'count'; readonly unread: Unread }
);

export interface Unread {
  readonly count: number;
  readonly readOffset: number;
  readonly lastOffset: number;
}
