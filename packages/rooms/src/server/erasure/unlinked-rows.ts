/** Names the rows that may have an erased author's data, although a restore has lost the link to that author. */
import { joinName, keyInTable, tableOfKey } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import { heirsOf, recentHeirsOf } from '../log/lost-versions.ts';
import { resentTimeKeyOf } from '../log/row-versions.ts';
import type { Services } from '../services.ts';
import type { Policies } from './row-plan.ts';
import type { Survey } from './survey.ts';

/** After that time, compaction may have removed the link without any restore. */
const NAMED_FOR_MS: number = 7 * 24 * 3600 * 1000;

export async function warnOfUnlinkedRows(
  { logs, logger, clock }: Services,
  { log: { partition }, author, rooms }: Survey,
  policies: Policies['policies'],
): Promise<void> {
  const { client, hasRows } = partition;
  if (!hasRows) return;
  const heirs = await recentHeirsOf(logs, client.topic, clock.wallTimeMs() - NAMED_FOR_MS);
  if (heirs.length === 0) return;
  const linked = new Set(
    (await heirsOf(logs, client.topic, author)).map((it) => JSON.stringify(it)),
  );
  const named = new Set<string>();
  for (const { room, key, acceptedMs } of heirs.filter((it) => !linked.has(JSON.stringify(it)))) {
    const topic = joinName(client.topic, tableOfKey(key));
    const name = JSON.stringify([room, key]);
    const isDecided = policies.get(topic) === 'keep' || rooms.get(room)?.rows.has(key);
    if (isDecided || named.has(name) || !logs.isInPartition(room, client)) continue;
    const resent = resentTimeKeyOf(hashOfText(key), acceptedMs);
    const stored = await partition.ask(({ writes }) => writes.find(room, resent, 0));
    if (typeof stored !== 'object' || (await partition.row(room, key)) === undefined) continue;
    named.add(name);
    logger.warn(
      'a page had sent a lost row again while its earlier versions were not back, so an erasure cannot tell who has written it: check whether it has erased data',
      { topic, room, key: keyInTable(key) },
    );
  }
}
