/**
 * Erases the files of an event after its records, so that a store of files that fails keeps no text in the log. Once the records are
 * erased nothing else names those files, so their ids wait in the state topic, one in each row.
 */
import { referencesIn } from '../../files/find-references.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { rowsIn } from '../log/room-rows.ts';
import type { Services } from '../services.ts';
import { eraseUnreferenced } from './attachments.ts';
import { postpone } from './postponed-files.ts';
import { inSteps, visitAt } from './steps.ts';
import type { EventErasure } from './unfinished.ts';

/** A room of the state topic that no page can name. */
const NOTED = '\u0000erased-files';

export type ErasedEvent = Pick<EventErasure, 'topic' | 'room' | 'offset'>;

/** A file's id follows it in the key of a row. */
const prefixOf = ({ topic, room, offset }: ErasedEvent): string =>
  `${topic}|${offset}|${room.length}|${room}|`;

/** `offsets` are those of the event and of its edits. */
export async function noteFiles(
  { logs }: Services,
  partition: FollowedPartition,
  event: ErasedEvent,
  offsets: ReadonlySet<number>,
): Promise<void> {
  const ids = new Set<string>();
  await visitAt(partition, offsets, ({ value }) => {
    for (const { file } of referencesIn(value)) ids.add(file.id);
  });
  await inSteps([...ids], (id) => logs.changeState(NOTED, prefixOf(event) + id, () => '{}'));
}

/** Also takes the files that an earlier attempt has noted. Resolves as `eraseUnreferenced` does. */
export async function eraseNotedFiles(services: Services, event: ErasedEvent): Promise<boolean> {
  const { logs } = services;
  const { partition } = logs.state;
  const prefix = prefixOf(event);
  const ids = new Set<string>();
  await partition.whenSynced(async () => {
    for await (const rows of rowsIn(partition, NOTED))
      for (const { key } of rows) if (key?.startsWith(prefix)) ids.add(key.slice(prefix.length));
  });
  if (ids.size === 0) return true;
  const { room } = event;
  const isErased = services.files !== undefined && (await eraseUnreferenced(services, room, ids));
  if (!isErased) await inSteps([...ids], (id) => postpone(services, { type: 'file', room, id }));
  await inSteps([...ids], (id) => logs.changeState(NOTED, prefix + id, () => null));
  return isErased;
}
