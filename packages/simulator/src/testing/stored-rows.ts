/** Reads what a client's storage has of its copies, whether they have tables of their own or share a row set. */
import type { RoomStorage } from '@odradek/rooms/client';

export interface StoredCopyHead {
  readonly kind: string;
  readonly room: string;
  readonly topic: string;
  readonly bytes: number;
  readonly id?: number;
  readonly holders?: number;
  readonly isVoid?: boolean;
  readonly state?: { readonly head: StoredCopyHead };
}

export interface StoredRecord {
  readonly key: string;
  readonly value: Uint8Array;
}

interface SharedRow {
  readonly key: string;
  readonly row: StoredRecord | undefined;
  readonly holders: readonly number[];
}

type Table = readonly [head: StoredCopyHead, values: unknown[]];

const tablesOf = (storage: RoomStorage): Promise<Table[]> =>
  storage.transact('read', async (transaction) => {
    const heads = (await transaction.list('copies')) as StoredCopyHead[];
    return Promise.all(
      heads.map(async (head): Promise<Table> => {
        const kind = head.kind === 'folding' ? 'rows' : head.kind;
        return [head, await transaction.list(`records|${kind}|${head.room}|${head.topic}`)];
      }),
    );
  });

/** The heads of the copies that count. */
export async function storedCopies(storage: RoomStorage): Promise<StoredCopyHead[]> {
  const heads = (await storage.transact('read', (it) => it.list('copies'))) as StoredCopyHead[];
  return heads
    .filter(({ kind, isVoid }) => kind !== 'row set' && !isVoid)
    .map((head) => head.state?.head ?? head);
}

/** Each record as often as it is stored, also in drafts. */
export async function storedRecords(storage: RoomStorage): Promise<StoredRecord[]> {
  return (await tablesOf(storage)).flatMap(([{ kind, id }, values]): StoredRecord[] => {
    if (kind === 'row set') return (values as SharedRow[]).flatMap(({ row }) => row ?? []);
    if (kind.startsWith('draft'))
      return (values as [string, StoredRecord | undefined][][])
        .flat()
        .flatMap(([, it]) => it ?? []);
    return id === undefined ? (values as StoredRecord[]) : [];
  });
}

/** What is wrong with the row sets. After each transaction of a session, nothing is. */
export async function problemsOfRowSets(storage: RoomStorage): Promise<string[]> {
  const tables = await tablesOf(storage);
  const problems: string[] = [];
  for (const [set, values] of tables.filter(([{ kind }]) => kind === 'row set')) {
    const holders = new Map(
      tables
        .filter(([{ id, room, topic }]) => id && room === set.room && topic === set.topic)
        .map(([{ id }, keys]) => [id!, keys as string[]]),
    );
    const rows = new Map((values as SharedRow[]).map((it) => [it.key, it]));
    if (holders.size !== set.holders) problems.push(`${set.topic} counts ${set.holders} holders`);
    if ((rows.size === 0) !== (set.bytes === 0))
      problems.push(`${set.topic} counts ${set.bytes} bytes`);
    for (const { key, holders: ids } of rows.values())
      if (ids.length === 0 || ids.some((id) => !holders.has(id)))
        problems.push(`${key} has the holders [${ids.join()}]`);
    for (const [{ id, isVoid }, keys] of tables)
      for (const key of holders.get(id!) === keys && !isVoid ? (keys as string[]) : [])
        if (!rows.get(key)?.holders.includes(id!)) problems.push(`holder ${id} lacks ${key}`);
  }
  return problems;
}
