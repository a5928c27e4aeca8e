/** Makes the brokers remove records from their files, and finds out whether they can. */
import { Admin, type Cluster } from '@odradek/client';
import { featureLevel, isForbiddenSetting } from '@odradek/client/internals';
import { storedTopic, timeOf } from '../../operator/stored-topic.ts';
import { erasureMark, type ChangeMark } from '../log/change-marks.ts';

/** Asks an Odradek broker to remove the records in front of deletion marks from its files. */
const ERASE_KEY = 'odradek.erase.request';
const AUTHORS_FEATURE = 'odradek.erase.author.version';
const ROWS_FEATURE = 'odradek.erase.row.version';
const EVENTS_FEATURE = 'odradek.erase.event.version';
const ROWS_PER_MARK = 64;

/** A mark needs an author. With this one it takes only the rows that it names. */
export const NOBODY = '-';

/** Resolves with false if the cluster cannot erase records. */
export async function requestErasure(cluster: Cluster, topic: string): Promise<boolean> {
  try {
    const request = String(Math.round(cluster.host.clock.wallTimeMs()));
    await new Admin(cluster).alterConfig({ topic }, { [ERASE_KEY]: request });
    return true;
  } catch (error) {
    if (isForbiddenSetting(error)) return false;
    throw error;
  }
}

/** Whether the brokers also erase the rows that a mark names, and results in records without a value. */
export const erasesRows = async (cluster: Cluster): Promise<boolean> =>
  (await featureLevel(cluster, ROWS_FEATURE)) > 0;

export const erasesEvents = async (cluster: Cluster): Promise<boolean> =>
  (await featureLevel(cluster, EVENTS_FEATURE)) > 0;

/** Requests the erasure of an author. If the records stay in the files, it says until when. */
export async function eraseFromFiles(
  cluster: Cluster,
  topic: string,
  needsRows: boolean,
  needsEvents = false,
): Promise<string | undefined> {
  const feature = needsRows ? ROWS_FEATURE : AUTHORS_FEATURE;
  if (await requestErasure(cluster, topic))
    return (await featureLevel(cluster, needsEvents ? EVENTS_FEATURE : feature)) > 0
      ? undefined
      : 'all brokers are upgraded, and you erase again';
  const { isCompacted, keptMs } = await storedTopic(cluster, new Admin(cluster), topic);
  if (isCompacted) return 'compaction removes them, after a week at the earliest';
  return keptMs < Infinity
    ? `their retention ends: the topic keeps records ${timeOf(keptMs)}`
    : 'you delete the topic, which keeps its records for ever';
}

/** At least one. `rows` has, by key, the offset below which everybody's records go. */
export function erasureMarks(
  before: number | undefined,
  rows: ReadonlyMap<string, number>,
): ChangeMark[] {
  const all = [...rows];
  return Array.from({ length: Math.ceil(all.length / ROWS_PER_MARK) || 1 }, (_, at) =>
    erasureMark(before, all.slice(at * ROWS_PER_MARK, (at + 1) * ROWS_PER_MARK)),
  );
}
