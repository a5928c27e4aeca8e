/** Takes the changes of a database into the log, each once. The index knows the last position of each room and topic. */
import { versionOf, withVersion } from '@odradek/client/versions';
import type { Logger } from '@odradek/ports';
import { CHANGED_ROWS_MAX } from '../../mutations/draft.ts';
import { SOURCE_HEADER, problemOfRoom } from '../../records/keys.ts';
import { sourceWriterOf, textHeader } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import { validate } from '../admission/gate.ts';
import { WRITERS } from '../admission/writers.ts';
import { recordsOfGroup } from '../log/writes/record-group.ts';
import type { NewRecord } from '../log/writes/write.ts';
import type { BridgePort, OutsideChange } from './api.ts';

/** Well below the largest batch that a topic of the app takes. */
const CHUNK_BYTES_MAX = 768 * 1024;
/** For the lengths, and the headers of the servers. */
const RECORD_OVERHEAD_BYTES = 200;

export function bridgePortOf(services: Services, logger: Logger, ready: Promise<void>): BridgePort {
  const { app, clock, random } = services;
  return {
    ...{ app, clock, random, logger },
    async validate(room, topic, change) {
      const { key, value, version, call } = change;
      const problem = problemOfRoom(room);
      if (problem !== undefined || call) return problem ?? change;
      const write = { topic, room, key, value, headers: withVersion([], version) };
      const verdict = await validate(WRITERS.app, { services, isUntimed: true }, write);
      if ('reason' in verdict) return verdict.reason;
      return { ...change, value: verdict.content.value, version: versionOf(verdict.content) };
    },
    async write(source, room, topic, changes) {
      await ready;
      for (const chunk of chunksOf(room, changes))
        await append(services, source, room, topic, chunk);
    },
  };
}

async function append(
  { logs, serverWriter, rechecks }: Services,
  source: string,
  room: string,
  topic: string,
  chunk: readonly OutsideChange[],
): Promise<void> {
  const log = logs.of(topic, room);
  const id = sourceWriterOf(source);
  const sequence = chunk.at(-1)!.position;
  const bytes = chunk.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
  rechecks.expectRecord();
  await serverWriter.submit(log, bytes, {
    ...{ room, key: null, author: null, needsPrevious: false, scope: 'room' },
    as: { writer: { id, key: id, mayBeRepeated: false }, sequence },
    async decide() {
      const last = await log.partition.ask((index) => index.lastWrite(room, id));
      const groups = transactionsOf(chunk.filter(({ position }) => position > last));
      const ofSource = [textHeader(SOURCE_HEADER, `${source}:${sequence}`)];
      const records = groups.flatMap((group, at): NewRecord[] => {
        const { call, author } = group.at(-1)!;
        const rows = call ? group.slice(0, -1) : group;
        return recordsOfGroup(
          room,
          rows,
          call && { ...call, author },
          at === groups.length - 1 ? ofSource : [],
        );
      });
      return records.length === 0 ? { offset: -1 } : { records };
    },
  });
}

function transactionsOf(changes: readonly OutsideChange[]): OutsideChange[][] {
  const groups: OutsideChange[][] = [];
  for (const change of changes)
    if (groups.at(-1)?.[0]!.transaction === change.transaction) groups.at(-1)!.push(change);
    else groups.push([change]);
  return groups;
}

/** Each becomes part of one batch. Only a transaction that is too large for that is divided. */
function* chunksOf(room: string, changes: readonly OutsideChange[]): Generator<OutsideChange[]> {
  let chunk: OutsideChange[] = [];
  let bytes = 0;
  const fits = (count: number, more: number): boolean =>
    chunk.length === 0 ||
    (chunk.length + count <= CHANGED_ROWS_MAX && bytes + more <= CHUNK_BYTES_MAX);
  for (const group of transactionsOf(changes)) {
    const caller = group.at(-1)!.author ?? '';
    const sizes = group.map(({ key, value, author, call }) => {
      const characters = `${room}${key}${author}${caller}${call?.result}`.length;
      return RECORD_OVERHEAD_BYTES + 3 * characters + (value?.length ?? 0);
    });
    const total = sizes.reduce((sum, size) => sum + size);
    for (const [at, change] of group.entries()) {
      if (!(at === 0 ? fits(group.length, total) : fits(change.call ? 0 : 1, sizes[at]!))) {
        yield chunk;
        [chunk, bytes] = [[], 0];
      }
      chunk.push(change);
      bytes += sizes[at]!;
    }
  }
  if (chunk.length > 0) yield chunk;
}
