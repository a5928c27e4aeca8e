/**
 * Finds the rows that may have an erased author's data, although a restore has lost the link to that author. Most are of other
 * users, so the erasure only names them. Once such a row has been deleted, it takes the versions in front of that.
 */
import { joinName, keyInTable, tableOfKey } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { heirsOf, recentHeirsOf, type VersionName } from '../log/lost-versions.ts';
import { resentTimeKeyOf } from '../log/row-versions.ts';
import type { Services } from '../services.ts';
import type { AuthoredRow } from './api.ts';
import type { ReplacedRows } from './replaced-rows.ts';
import type { Policies } from './row-plan.ts';
import { visitAt } from './steps.ts';
import type { Survey } from './survey.ts';

/** After that time, compaction may have removed the link without any restore, and the result says so in `compacted`. */
const NAMED_FOR_MS: number = 7 * 24 * 3600 * 1000;

export type UnlinkedRow = Pick<AuthoredRow, 'topic' | 'room' | 'key'>;

export interface UnlinkedRows {
  readonly present: readonly UnlinkedRow[];
  /** The given ones, with the deleted rows. */
  readonly replaced: ReplacedRows;
}

export async function unlinkedRowsOf(
  { logs, logger, clock }: Services,
  { log: { partition }, author, rooms }: Survey,
  policies: Policies['policies'],
  replaced: ReplacedRows,
): Promise<UnlinkedRows> {
  const { client, hasRows } = partition;
  const sinceMs = clock.wallTimeMs() - NAMED_FOR_MS;
  const heirs = hasRows ? await recentHeirsOf(logs, client.topic, sinceMs) : [];
  if (heirs.length === 0) return { present: [], replaced };
  const linked = new Set(
    (await heirsOf(logs, client.topic, author)).map((it) => JSON.stringify(it)),
  );
  const present = new Map<string, UnlinkedRow>();
  const purged = new Map(Array.from(replaced.rooms, ([room, ends]) => [room, new Map(ends)]));
  let { records } = replaced;
  for (const heir of heirs.filter((it) => !linked.has(JSON.stringify(it)))) {
    const { room, key } = heir;
    const topic = joinName(client.topic, tableOfKey(key));
    const name = JSON.stringify([room, key]);
    const isDecided = policies.get(topic) === 'keep' || rooms.get(room)?.rows.has(key);
    if (isDecided || present.has(name) || !logs.isInPartition(room, client)) continue;
    const fate = await fateOf(partition, heir);
    if (fate === 'gone') continue;
    if (fate === 'present') {
      present.set(name, { topic, room, key: keyInTable(key) });
      logger.warn(
        'a page had sent a lost row again while its earlier versions were not back, so an erasure cannot tell who has written it: check whether it has erased data',
        { ...present.get(name) },
      );
      continue;
    }
    const ends = purged.get(room) ?? new Map<string, number>();
    if (!ends.has(key)) records++;
    purged.set(room, ends.set(key, Math.max(fate.deletedAt, ends.get(key) ?? 0)));
  }
  return { present: [...present.values()], replaced: { ...replaced, rooms: purged, records } };
}

/** 'present' also if the row was written again, because the later versions may have the same data. */
async function fateOf(
  partition: FollowedPartition,
  { room, key, acceptedMs }: VersionName,
): Promise<'present' | 'gone' | { readonly deletedAt: number }> {
  const resent = resentTimeKeyOf(hashOfText(key), acceptedMs);
  const stored = await partition.ask(({ writes }) => writes.find(room, resent, 0));
  const roomDeletedAt = await partition.ask(({ rooms }) => rooms.get(room).deletedAt);
  if (typeof stored !== 'object' || stored.offset < roomDeletedAt) return 'gone';
  const offsets = new Set<number>();
  await partition.ask((store) =>
    store.versions(room, [key], (offset) => offset >= stored.offset && offsets.add(offset)),
  );
  let isInLog = false;
  let deletedAt: number | undefined;
  await visitAt(partition, offsets, (version) => {
    if (version.mark !== undefined || version.key !== key) return;
    if (version.value === null) deletedAt ??= version.offset;
    else isInLog ||= deletedAt === undefined;
  });
  if (!isInLog) return 'gone';
  return deletedAt === undefined ? 'present' : { deletedAt };
}
