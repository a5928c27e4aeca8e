/** Loads the code for the table of a room when it is first needed, so that other pages do not download it. */
import { isSameValue } from '@odradek/client/same-value';
import type { LoadSubsetOptions } from '@tanstack/db';
import { report } from '../guarded.ts';
import type { DemandedRows } from '../room/demanded-rows.ts';
import type { RoomTable, RoomTableOptions } from '../room/room-table.ts';
import type { RoomBus } from '../state-bus.ts';
import type { LiveTableEvents } from './live-table.ts';
import { sourceOf } from './parted-map.ts';
import { RowCodec } from './row-codec.ts';
import type { Table } from './table.ts';

/** What a collection needs of the table of a topic or of a room. */
export interface RowTable<Row> {
  readonly rows: Pick<Table<Row>, 'sources' | 'isUnsent'> & {
    entries(): Iterable<readonly [string, Row]>;
  };
  /** `original` is the row that the application has edited. */
  write(key: string, row: Row, kind: 'insert' | 'update' | 'delete', original: Row): Promise<void>;
  isUnsent(key: string): boolean;
  /** For a table that has only the rows that are needed. False if the subset was released before they came. */
  need?(subset: LoadSubsetOptions): Promise<boolean>;
  release?(subset: LoadSubsetOptions): void;
  close(): void;
}

export function openRoomTable<Row extends object>(
  options: Pick<RoomTableOptions<Row>, 'format' | 'room' | 'topic' | 'withoutMarks'> & {
    readonly bus: RoomBus | Promise<RoomBus>;
    readonly getKey: (row: Row) => unknown;
    readonly isOnDemand: boolean;
  },
  events: LiveTableEvents<Row>,
): RowTable<Row> {
  const codec = new RowCodec(options.topic, options.format);
  let table: RoomTable<Row> | undefined;
  let demanded: DemandedRows | undefined;
  async function onDemand(): Promise<RoomTableOptions<Row>['storeFor']> {
    const { topic, getKey, format } = options;
    const code = await import('../room/demanded-rows.ts');
    const shape = await code.shapeOf(topic, getKey, !!format);
    const warn = (reason: string, isOfJoin?: boolean): void => {
      if (!isOfJoin) return report(`a query loads all rows of ${topic.name}`, reason);
      // oxlint-disable-next-line no-console -- it is advice, and the join is right all the same
      console.warn(
        `odradek: a join with ${topic.name} loads its whole other side, for ${reason}: use a query with relations`,
      );
    };
    return (source) => (demanded = new code.DemandedRows(source, shape, warn));
  }
  const opened = Promise.all([
    options.bus,
    import('../room/index.ts'),
    options.isOnDemand ? onDemand() : undefined,
  ]).then(
    ([bus, code, storeFor]) =>
      (table = new code.RoomTable(
        { ...options, bus, codec, isSameValue, storeFor },
        { ...events, report },
      )),
  );
  opened.catch(events.failed);
  const entries = (): (readonly [string, Row])[] => [...(table?.entries() ?? [])];
  return {
    rows: {
      entries,
      sources: () => ({ stored: [], hidden: new Map(), changed: sourceOf(entries()) }),
      isUnsent: (key) => table?.showsUnsent(key) ?? false,
    },
    write: async (...change) => (await opened).write(...change),
    isUnsent: (key) => table?.isUnsent(key) ?? false,
    need: (subset) => opened.then(() => demanded!.need(subset)),
    release: (subset) => void opened.then(() => demanded!.release(subset)).catch(() => {}),
    close: () => void opened.then((it) => it.close()).catch(() => {}),
  };
}
