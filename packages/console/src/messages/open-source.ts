/**
 * Chooses the data source for the web console's list of records. The list can browse a topic's log (`LogWindow`), show
 * the results of a search (`RecordSearch`), or follow new records as they arrive (`LiveTail`).
 */
import type { Bus } from '@odradek/client';
import { LiveTail } from './live-tail.ts';
import { LogWindow } from './log-window.ts';
import { ReadingOrder } from './reading-order.ts';
import type { RecordQuery } from './record-query.ts';
import { RecordSearch } from './record-search.ts';
import { findExtent, rowsBefore } from './starting-position.ts';

export type Source = LogWindow | RecordSearch | LiveTail;

export interface OpenedSource {
  readonly source: Source;
  /** The first row to show. */
  readonly first: number;
  /** The number of partitions of the whole topic. */
  readonly partitionCount: number;
}

export const openSource = async (
  bus: Bus,
  query: RecordQuery,
  onChange: () => void,
): Promise<OpenedSource> => {
  const { topic, partition, isNewestFirst, filter } = query;
  const extent = await findExtent(bus.admin, query);
  const { partitionCount, partitions, start, requested, end } = extent;
  const common = { bus, topic, onChange };
  if (query.isLive)
    return { source: new LiveTail({ ...common, partition, filter }), first: 0, partitionCount };
  if (filter !== undefined || extent.isCompacted) {
    const source = new RecordSearch({ ...common, extent, filter, isNewestFirst });
    return { source, first: 0, partitionCount };
  }
  const order = new ReadingOrder(partitions, [start, requested ?? start, end]);
  const source = new LogWindow({ ...common, order, isNewestFirst });
  const row = Math.min(rowsBefore(extent), Math.max(0, order.rows - 1));
  const first = requested === undefined ? 0 : isNewestFirst ? order.rows - 1 - row : row;
  return { source, first, partitionCount };
};
