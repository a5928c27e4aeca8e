import { ClientError } from '../errors/client-errors.ts';

/** Too many records wait to be sent. Append again when some of them were sent. */
export class OutboxFull extends ClientError {
  override readonly name = 'OutboxFull';
  readonly retriable = true;
}
