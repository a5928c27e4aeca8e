/** Describes a live query as plain data: for operators, and for the server that goes on with it after a suspension. */
import type { QueryUsage } from '../recipient.ts';
import type { ReadParts } from '../room-read.ts';
import type { SavedRequest } from '../saved-request.ts';
import type { Answer } from './answer.ts';
import type { Query } from './query-names.ts';
import type { QuerySender } from './query-sender.ts';

type SavedQuery = Pick<
  Extract<SavedRequest, { type: 'query' }>,
  'type' | 'name' | 'wishes' | 'answer'
>;

export function usageOf(
  { partition }: ReadParts,
  { selection, isViewed }: Query,
  sender: QuerySender,
  answer: Answer,
  rowsScanned: number,
): QueryUsage | undefined {
  if (selection === undefined) return undefined;
  return {
    topic: partition.client.topic,
    selection,
    rowsScanned,
    rowsReturned: sender.rowsSent,
    isViewed,
    isLive: sender.isLive,
    isWasteful: answer.isWasteful ?? false,
  };
}

export function savedFormOf(
  { name, isViewed }: Query,
  sender: QuerySender,
  answer: Answer,
): SavedQuery {
  const { told, wishes, stamp, timeShift, lacksNewerRows } = sender;
  const saved = {
    ...answer.save(),
    told,
    ...(lacksNewerRows && { lacksNewerRows }),
    ...(isViewed && { stamp, shift: timeShift?.stamp }),
  };
  return { type: 'query', name, wishes, answer: saved };
}
