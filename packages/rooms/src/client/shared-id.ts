import { ID_HEADER, sharedIdOf as idOfEvent } from '../records/changes.ts';
import type { RoomMessage } from './api.ts';

/**
 * The id of an event that is the same on all pages, and after a restore, an export and an import. Store it where one
 * event names another, as a reply does. Undefined until the server has accepted the event.
 */
export function sharedIdOf(
  message: Pick<RoomMessage<unknown>, 'offset' | 'timestampMs' | 'headers'>,
): string | undefined {
  // Only the headers that a handler gets have this property (server/handlers/handler-calls.ts).
  const ofHandler = (message.headers as { readonly [ID_HEADER]?: string })[ID_HEADER];
  return message.offset < 0 ? undefined : (ofHandler ?? idOfEvent(message));
}
