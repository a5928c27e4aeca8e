import { ClientError } from '@odradek/client/client-errors';

/** An error as it travels between tabs. */
export interface Failure {
  readonly errorName: string;
  readonly reason: string;
}

const RETRIABLE = ['RateLimited', 'RuleFailed', 'Unavailable', 'TooManyRooms', 'StorageFailed'];

/** The server has denied a room, or has refused or dropped something in it, or the browser's storage has failed. */
export class RoomError extends ClientError {
  override readonly name = 'RoomError';
  readonly retriable: boolean;
  /** For example 'NotAllowed'. */
  readonly errorName: string;
  /** The reason that the app's rule or the server has given. */
  readonly reason: string;
  readonly room: string | undefined;
  /** In server code, the topic or table of the call that has failed. */
  declare readonly topic?: string;
  /** In server code, the key of the call that has failed, if it has one. */
  declare readonly key?: string;

  constructor({ errorName, reason }: Failure, room?: string) {
    super(`${room === undefined ? '' : `${room}: `}${reason} (${errorName})`);
    this.errorName = errorName;
    this.reason = reason;
    this.room = room;
    this.retriable = RETRIABLE.includes(errorName);
  }
}

/** The server has left out rows that it cannot read. */
export const LACKS_NEWER = {
  errorName: 'ServerOutdated',
  reason: 'rows of a newer version of the app may be missing until the server runs that version',
} as const;
