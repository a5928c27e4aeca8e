/** Admits the requests of the data browser: it checks rights and limits, writes the audit log, and finds the room's server. */
import type { Inspection, InspectionAnswer, RoomInspector, TopicRights } from '@odradek/ports';
import { topicOrTable } from '../../../app/tables.ts';
import { BrowseError } from '../../../operator/data/api.ts';
import { splitName } from '../../../queries/tables.ts';
import type { Pages } from '../../connections/pages.ts';
import { controlTopicOf } from '../../log/create-topics.ts';
import { atAll, atRoom } from '../../peers/calls/api.ts';
import { shapeOf } from '../../peers/calls/same-topic.ts';
import { inTime } from '../../waiting.ts';
import { answerInRoom, answerOf, failureOf, type RoomWork } from './answers.ts';
import { AuditLog } from './audit-log.ts';
import { connectedUser } from './connected-users.ts';
import { newEditKey } from './edit-key.ts';
import { invalid, parseRequest, type DataRequest } from './requests.ts';
import { describeTable, tablesIn } from './tables.ts';

const RUNNING_MAX = 16;
/** Below the time for which a client waits by default. */
const ANSWER_MS_MAX = 20_000;

const BUSY: InspectionAnswer = {
  problem: 'Unavailable',
  message: 'The server is busy with other requests of operators. Try again.',
};

export function inspectorOf(pages: Pages, serving: Promise<void>): RoomInspector {
  const { services } = pages;
  const { app, clock, logger, random } = services;
  const audit = new AuditLog(logger, clock);
  const askOwner = atRoom(services, 'inspect room', (work: RoomWork) => answerInRoom(pages, work));
  const findUser = atAll(services, 'inspect user', async ({ id }: { readonly id: string }) =>
    connectedUser(pages, id),
  );
  let running = 0;

  async function route(
    request: DataRequest,
    { readable, writable }: TopicRights,
  ): Promise<InspectionAnswer> {
    if (request.call === 'tables')
      return answerOf(tablesIn(app, readable).map((it) => describeTable(app, it, writable)));
    if (request.call === 'user')
      return answerOf((await findUser(request)).find((it) => it !== null) ?? null);
    await serving;
    const work = { room: request.room, request, readable };
    if (!('table' in request)) return askOwner(work);
    const table = topicOrTable(app, request.table);
    if (table === undefined) throw invalid(`The app has no table ${request.table}.`);
    const idempotencyKey = request.call === 'edit' ? newEditKey(random) : undefined;
    return askOwner({ ...work, shape: shapeOf(table), idempotencyKey });
  }

  async function answer(inspection: Inspection): Promise<InspectionAnswer> {
    const { controlTopic, principal } = inspection;
    const rights = await inspection.rightsOn([controlTopic, ...app.topics.keys()]);
    const need = (right: 'READ' | 'WRITE', topic: string): void => {
      if ((right === 'READ' ? rights.readable : rights.writable).includes(topic)) return;
      audit.refused(inspection, right, topic);
      throw new BrowseError(
        'NotAllowed',
        `${principal} needs the right ${right} on TOPIC ${topic}.`,
      );
    };
    need('READ', controlTopic);
    need('WRITE', controlTopic);
    const request = parseRequest(inspection.call, inspection.body);
    if ('table' in request) {
      const [topic] = splitName(request.table);
      if (!app.topics.has(topic)) throw invalid(`The app has no table ${request.table}.`);
      need('READ', topic);
      if (request.call === 'edit') need('WRITE', topic);
    }
    audit.admitted(inspection, request);
    return route(request, rights);
  }

  return async (inspection) => {
    if (inspection.controlTopic !== controlTopicOf(app.name)) return undefined;
    if (running >= RUNNING_MAX) return BUSY;
    running++;
    // Work that is late keeps its place until it ends.
    const answered = answer(inspection).finally(() => running--);
    return inTime(clock, ANSWER_MS_MAX, answered).catch((error: unknown) =>
      failureOf(services, inspection.call, error),
    );
  };
}
