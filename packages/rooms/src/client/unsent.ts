/** What a sign-out would delete. */
export interface Unsent {
  readonly pending: number;
  readonly refused: number;
  /** The rooms that are not checked although a loss is known, or although a connected server was asked. */
  readonly unverified?: number;
  /** The rooms that nobody could be asked about. Nothing points to a loss there. */
  readonly unchecked?: number;
}
