/** The sender of an offset commit. */
export interface Committer {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  /** The epoch of the member. -1 if the sender is not a member. */
  readonly generation: number;
  readonly isTransactional: boolean;
}
