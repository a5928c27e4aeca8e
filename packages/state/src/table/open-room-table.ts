/** Loads the code for the table of a room when it is first needed, so that other pages do not download it. */
import { isSameValue } from '@odradek/client/same-value';
import { report } from '../guarded.ts';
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
  close(): void;
}

export function openRoomTable<Row extends object>(
  options: Pick<RoomTableOptions<Row>, 'format' | 'room' | 'topic' | 'withoutMarks'> & {
    readonly bus: RoomBus | Promise<RoomBus>;
  },
  events: LiveTableEvents<Row>,
): RowTable<Row> {
  const codec = new RowCodec(options.topic, options.format);
  let table: RoomTable<Row> | undefined;
  const opened = Promise.all([options.bus, import('../room/index.ts')]).then(
    ([bus, code]) =>
      (table = new code.RoomTable({ ...options, bus, codec, isSameValue }, { ...events, report })),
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
    close: () => void opened.then((it) => it.close()).catch(() => {}),
  };
}
