/** Finds the ids of files in the stored writes. */
import { idsIn } from '../storage/file-ids.ts';
import { KEPT, WRITES, type KeptWrite, type StoredWrite } from '../storage/format.ts';
import type { RoomStorage } from '../storage/storage.ts';

const WRITES_PER_READ = 500;

async function* writesIn<Write>(
  outbox: RoomStorage,
  table: string,
  keyOf: (write: Write) => number,
): AsyncIterable<Write> {
  for (let after = -1; ;) {
    const range = { after };
    const writes = await outbox.transact('read', (it) => it.list(table, WRITES_PER_READ, range));
    yield* writes as Write[];
    if (writes.length < WRITES_PER_READ) return;
    after = keyOf(writes.at(-1) as Write);
  }
}

/** The files of the pending and refused writes. With 'all', also those of the accepted writes that the device still has. */
export async function idsInWrites(
  outbox: RoomStorage,
  which: 'unsent' | 'all',
): Promise<Set<string>> {
  const ids = new Set<string>();
  for await (const { body, outcome } of writesIn<StoredWrite>(outbox, WRITES, (it) => it.sequence))
    if (which === 'all' || outcome?.state !== 'sent') for (const id of idsIn(body)) ids.add(id);
  if (which === 'all')
    for await (const { body } of writesIn<KeptWrite>(outbox, KEPT, (it) => it.place))
      for (const id of idsIn(body)) ids.add(id);
  return ids;
}

/** The files of the kept calls that have run in a database. Their rows can reach the room much later than their answers. */
export async function idsInDatabaseCalls(outbox: RoomStorage): Promise<Set<string>> {
  const ids = new Set<string>();
  for await (const { body, isOutside } of writesIn<KeptWrite>(outbox, KEPT, (it) => it.place))
    if (isOutside) for (const id of idsIn(body)) ids.add(id);
  return ids;
}
