/** Logs what only the tab with the session sees: the connection and the storage. */
import type { Connection } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { FRAME_LIMITS } from '../client/session/server-link.ts';
import type { SessionOptions } from '../client/session/session.ts';
import { DRAFT } from '../client/session/stored-copy.ts';
import { COPIES, copyKeyOf } from '../client/storage/format.ts';
import { HOLDER, ROW_SET, type HolderHead } from '../client/storage/row-set-format.ts';
import type { RoomStorage } from '../client/storage/storage.ts';
import type { RoomRecord } from '../records/room-record.ts';
import { FrameReader } from '../wire/frames.ts';
import type { FromPage, FromServer } from '../wire/messages.ts';
import { decodeRecords } from '../wire/records.ts';
import { lenderIdOf } from '../wire/references.ts';

export interface Log {
  decision(words: string, fields?: object): void;
  frame(words: string, fields: () => object): void;
}

const REQUESTS_MAX = 1000;
const RESETS = {
  deleted: 'the room was deleted',
  changed: 'retention or a restore has removed records',
  behind: 'the copy is too far behind',
};

export function loggedSession(options: SessionOptions, log: Log): SessionOptions {
  return {
    ...options,
    storage: loggedStorage(options.storage, log),
    async dial() {
      log.decision('connecting');
      return logConnection(await options.dial(), log);
    },
    onFenced() {
      log.decision('this tab stops leading: another has opened the storage, or it was cleared');
      options.onFenced?.();
    },
  };
}

const loggedStorage = (storage: RoomStorage, log: Log): RoomStorage => ({
  async transact(mode, work) {
    const dropped = new Set<string>();
    /** A copy that moves into a row set only loses its own table. */
    const held = new Set<string>();
    try {
      const result = await storage.transact(mode, (it) =>
        work({
          get: (...given) => it.get(...given),
          list: (...given) => it.list(...given),
          put(table, key, value) {
            if (table === COPIES && String(key).startsWith(HOLDER))
              held.add(copyKeyOf((value as HolderHead).state.head));
            it.put(table, key, value);
          },
          clear: (table) => it.clear(table),
          delete(table, key) {
            // The eviction of a holder also deletes the key of its copy.
            const isPart = [DRAFT, HOLDER, ROW_SET].some((kind) => String(key).startsWith(kind));
            if (table === COPIES && !isPart) dropped.add(String(key));
            it.delete(table, key);
          },
        }),
      );
      for (const copy of dropped)
        if (!held.has(copy)) log.decision('a copy is evicted from the storage', { copy });
      return result;
    } catch (error) {
      log.decision('a transaction has failed', { mode, error: String(error) });
      throw error;
    }
  },
});

function logConnection(connection: Connection, log: Log): Connection {
  const subjects = new Map<number, string>();
  const [sent, received] = [readerOf('->', subjects, log), readerOf('<-', subjects, log)];
  const [send, start] = [connection.send.bind(connection), connection.start.bind(connection)];
  connection.send = (chunks) => (chunks.forEach(sent), send(chunks));
  connection.start = (handler) =>
    start({
      ...handler,
      onBytes: (chunk, isOwned) => (received(chunk), handler.onBytes(chunk, isOwned)),
    });
  return connection;
}

/** @param subjects - the rooms and topics of the latest requests, by id */
function readerOf(
  arrow: string,
  subjects: Map<number, string>,
  log: Log,
): (chunk: Uint8Array) => void {
  let frames: FrameReader | undefined = new FrameReader(FRAME_LIMITS);
  const show = (message: FromPage | FromServer, body: Uint8Array): void => {
    if (message.type === 'hello' && message.early) {
      const { early, ...hello } = message;
      for (const each of [hello, ...early]) show(each, body);
      return;
    }
    const { type, ...fields } = message;
    const of = 'id' in message ? subjects.get(message.id) : undefined;
    log.frame(`${arrow} ${type}`, () => ({ of, ...fields, ...contentOf(type, body) }));
    if (type === 'reset') log.decision(`${of} is reset: ${RESETS[message.cause]}`);
    if (type === 'compare') log.decision(`${of} is compared with the server's rows`);
    if (type === 'verified' && message.lost > 0)
      log.decision(`${of}: the server has lost ${message.lost} writes`);
    if (!('id' in message && 'topic' in message)) return;
    const subject = `${message.topic} in ${message.room}`;
    if (subjects.set(message.id, subject).size > REQUESTS_MAX)
      subjects.delete(subjects.keys().next().value!);
    if (message.type === 'follow')
      log.decision(`${subject} ${message.after ? 'resumes' : 'loads without a copy'}`, {
        after: message.after,
      });
  };
  return (chunk) => {
    try {
      frames?.add(chunk, false);
      for (let frame; (frame = frames?.next());) show(frame.message as FromServer, frame.body);
    } catch (error) {
      frames = undefined;
      log.decision(`${arrow} no more frames of this connection are logged: ${messageOf(error)}`);
    }
  };
}

function contentOf(type: string, body: Uint8Array): object {
  if (type !== 'write' && type !== 'records') return { bytes: body.length || undefined };
  const records = decodeRecords(body);
  if (type === 'write') return { key: records[0]?.key, value: records[0]?.value };
  return { records: records.map(describeRecord) };
}

function describeRecord(record: RoomRecord): object {
  const { offset, key, value } = record;
  const sameAsInRequest = lenderIdOf(record);
  return sameAsInRequest === undefined ? { offset, key, value } : { key, sameAsInRequest };
}
