/** Answers an admitted request of the data browser, on the server that follows its room. */
import { RecordTooLarge, SchemaMismatch } from '@odradek/client';
import type { InspectionAnswer } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { utf8Encode } from '@odradek/protocol/core';
import { BrowseError, type ViewedUser } from '../../../operator/data/api.ts';
import type { Pages } from '../../connections/pages.ts';
import { ownTopic } from '../../peers/calls/same-topic.ts';
import type { Services } from '../../services.ts';
import { browsedRecord } from './browsed-record.ts';
import { originalOf } from './connected-users.ts';
import { countRecords } from './counts.ts';
import { applyEdit } from './edit.ts';
import { readFilePart } from './file-part.ts';
import { readHistory } from './history.ts';
import { findRelations } from './relations.ts';
import type { DataRequest } from './requests.ts';
import { findRecord, revisionOf, roomTableOf } from './room-table.ts';
import { readPage } from './rows-page.ts';
import { RuleTrial } from './rule-trial.ts';
import { tablesIn } from './tables.ts';
import { tryWrite } from './try-write.ts';

const MESSAGE_LENGTH_MAX = 2000;

export interface RoomWork {
  readonly room: string;
  readonly request: Extract<DataRequest, { readonly room: string }>;
  /** The topics that the operator may read. */
  readonly readable: readonly string[];
  /** As in `InTopic`. */
  readonly shape?: string;
  /** Set for an edit (edit-key.ts). */
  readonly idempotencyKey?: string | undefined;
}

export const answerOf = (result: unknown): InspectionAnswer => ({
  body: result instanceof Uint8Array ? result : utf8Encode(JSON.stringify(result)),
});

export function failureOf({ warnings }: Services, call: string, error: unknown): InspectionAnswer {
  const message = messageOf(error).slice(0, MESSAGE_LENGTH_MAX);
  if (error instanceof BrowseError) return { problem: error.problem, message };
  if (error instanceof SchemaMismatch || error instanceof RecordTooLarge)
    return { problem: 'SchemaMismatch', message: `The value cannot be stored: ${message}` };
  warnings.warn('a request of the data browser has failed', { error });
  const advice =
    call === 'edit' ? ' The edit may still be stored, so look before you repeat it.' : '';
  return { problem: 'Unavailable', message: `The server could not answer: ${message}.${advice}` };
}

/** Rejects with all errors but `BrowseError`, because some of them tell a peer to ask another server. */
export async function answerInRoom(pages: Pages, work: RoomWork): Promise<InspectionAnswer> {
  try {
    return answerOf(await resultOf(pages, work));
  } catch (error) {
    if (error instanceof BrowseError) return failureOf(pages.services, work.request.call, error);
    throw error;
  }
}

async function resultOf(
  pages: Pages,
  { room, request, readable, shape, idempotencyKey }: RoomWork,
): Promise<unknown> {
  const { services } = pages;
  const { app } = services;
  const trialOf = (user: ViewedUser): RuleTrial =>
    new RuleTrial(services, originalOf(pages, user), room);
  if (request.call === 'counts') return countRecords(services, room, tablesIn(app, readable));
  if (request.call === 'access') return trialOf(request.user).access(tablesIn(app, readable));
  const table = ownTopic(app, { room, topic: request.table, shape });
  const place = roomTableOf(services, room, table);
  if (request.call === 'edit') return applyEdit(place, request, idempotencyKey);
  return place.partition.whenSynced(async (): Promise<unknown> => {
    switch (request.call) {
      case 'relations':
        return findRelations(place);
      case 'revision':
        return revisionOf(place);
      case 'rows':
        return readPage(
          place,
          request,
          request.user && (await trialOf(request.user).viewOf(table)),
        );
      case 'record': {
        const view = request.user && (await trialOf(request.user).viewOf(table));
        const record = await findRecord(place, request.id);
        return record ? browsedRecord(place, record, 'whole', view?.see(record)) : null;
      }
      case 'history':
        return readHistory(place, request);
      case 'fileBytes':
        return readFilePart(place, request);
      case 'tryWrite':
        return tryWrite(place, trialOf(request.user), request);
    }
  });
}
