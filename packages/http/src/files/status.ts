import type { FileVisit, StatusReply, StatusRequest } from '@odradek/rooms/server';
import { HttpError, type Call, type Reply } from '../call.ts';
import { parseBody } from '../json-body.ts';
import type { Tickets } from './tickets.ts';

const BODY_BYTES_MAX = 256 * 1024;

export async function serveStatus(call: Call, visit: FileVisit, tickets: Tickets): Promise<Reply> {
  const request = requestIn(await call.readBody(BODY_BYTES_MAX));
  if (request.waitMs) call.keepOpen();
  const statuses = await visit.status(request);
  const { user, expiresAtMs } = visit.identity;
  const login = { user: user.id, token: call.token };
  const files = request.files.map(async (file, at) => {
    const status = statuses[at]!;
    if (status === 'unknown') return { status, ...visit.useOf(file) };
    if (!file.wantsTicket || status !== 'ready') return { status };
    return { status, ticket: await tickets.issue(login, file, expiresAtMs) };
  });
  const reply: StatusReply = {
    user: user.id,
    files: await Promise.all(files),
    rooms: visit.roomTags(),
  };
  const body = JSON.stringify(reply);
  return { status: 200, headers: { 'content-type': 'application/json' }, body };
}

function requestIn(body: Uint8Array): StatusRequest {
  let value: unknown;
  try {
    ({ value } = parseBody(body));
  } catch {
    throw new HttpError(400, 'the body must be JSON');
  }
  const { files, waitMs = 0 } = Object(value);
  if (!Array.isArray(files) || !files.every(isPlace) || typeof waitMs !== 'number' || waitMs < 0)
    throw new HttpError(400, 'the body must have the form { files: [{ room, key }], waitMs }');
  return { files, waitMs };
}

function isPlace(value: unknown): boolean {
  const { room, key } = Object(value);
  return typeof room === 'string' && typeof key === 'string';
}
