/** The options, the result and the error of `signOut`. */
import { ClientError } from '@odradek/client/client-errors';
import type { OptionTable } from '@odradek/ports/options';

/** The options of `signOut`. */
export interface SignOutOptions {
  /**
   * How many records that the server does not have may be deleted. Pass the number that the user has agreed to, or true
   * for any number.
   *
   * @defaultValue 0
   */
  readonly discardUnsent?: number | boolean;
}

export const SIGN_OUT_OPTIONS: OptionTable<SignOutOptions> = {
  discardUnsent: ['boolean', 'numeric'],
};

/** The result of `signOut`. */
export interface SignedOut {
  /**
   * False if the browser has kept some of the data, because a tab that hangs has it open. No bus opens this data again.
   * It is deleted when that tab continues, or by the next `openBus` after the tab was closed.
   */
  readonly isErased: boolean;
  /**
   * The number of rooms whose accepted writes or uploaded files were deleted although no server could be asked about them, as
   * when the device is offline. They are lost only if a restore has taken them from the server. It is absent if there are none,
   * and with `discardUnsent: true`.
   */
  readonly unchecked?: number;
}

/** `signOut` has changed nothing, because it would delete records that the server does not have. */
export class UnsentRecords extends ClientError {
  override readonly name = 'UnsentRecords';
  readonly retriable = false;
  /** The number of records and files that wait for the server. */
  readonly pending: number;
  /** The number of records and files that the server has refused, and that were neither sent again nor discarded. */
  readonly refused: number;
  /**
   * The number of rooms in which the client has not found out whether a restore has lost some of its writes or files. It is 0
   * unless the client knows of a loss, or the server is connected and has not answered in time.
   */
  readonly unverified: number;
  /** The sum of `pending`, `refused` and `unverified`. */
  readonly count: number;

  constructor(
    { pending, refused }: { readonly pending: number; readonly refused: number },
    unverified = 0,
  ) {
    const rooms = unverified
      ? `, ${unverified} rooms not checked since a restore or a reconnect`
      : '';
    const failing = unverified ? ' look in `onError` for rooms that cannot be checked,' : '';
    super(
      `signing out would delete records that the server does not have (${pending} pending, ${refused} refused${rooms}): wait for \`flush\`,${failing} discard unused files, or pass \`discardUnsent\``,
    );
    this.pending = pending;
    this.refused = refused;
    this.unverified = unverified;
    this.count = pending + refused + unverified;
  }
}
