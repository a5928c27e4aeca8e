/** `odradek room tail` prints the records of a room, from one topic or all. */
import { utf8Encode } from '@odradek/protocol';
import type { RecordsPage, StoredRecord } from '@odradek/rooms/operator';
import { interruptible } from '../../host/interruption.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';
import { printMessage } from '../../output/messages.ts';
import { oneLine, writeJson } from '../../output/table.ts';
import { envelopeOf, textOf } from '../../records/envelope.ts';
import { checkRoom, formatTime, withOperator, type AppOptions } from './operator.ts';

const LAST_DEFAULT = 20;
/** They are held in memory. */
const LAST_MAX = 100_000;

export interface TailOptions extends AppOptions {
  readonly topic?: string;
  readonly last?: number;
  readonly follow?: boolean;
}

export function tail(world: World, room: string, options: TailOptions): Promise<number> {
  const { topic, last: count = LAST_DEFAULT, follow = false, json = false } = options;
  checkRoom(room);
  if (count > LAST_MAX) throw new UsageError(`--last can be at most ${LAST_MAX}`);
  const print = (record: StoredRecord): Promise<void> =>
    json ? writeJson(world, [jsonOf(room, record)]) : world.stdout.write(lineOf(record));
  return withOperator(world, options, async (operator) => {
    const topics = topic === undefined ? await operator.topics() : [{ name: topic }];
    const pages = new Map<string, RecordsPage>();
    for (const { name } of topics) pages.set(name, await operator.records(room, name, { count }));
    const records = lastOfAll([...pages.values()], count);
    for (const record of records) await print(record);
    if (records.length === 0) await printMessage(world, `${room} has no records`);
    if (!follow) return EXIT_OK;
    const followAll = async (signal: AbortSignal): Promise<number> => {
      const followOne = async ([name, page]: [string, RecordsPage]): Promise<void> => {
        for await (const record of page.follow(signal))
          if (record === 'deleted') await printMessage(world, `${room} was deleted in ${name}`);
          else await print(record);
      };
      await Promise.all([...pages].map(followOne));
      return EXIT_OK;
    };
    return interruptible(world, followAll, {
      runsUntilStopped: true,
      stopsWhenOutputCloses: !world.stdout.isTerminal,
    });
  });
}

/** Merges the topics by time. The records of one topic keep their order, whatever their timestamps say. */
function lastOfAll(pages: readonly RecordsPage[], count: number): StoredRecord[] {
  const lists = pages.map(({ records }) => [...records]);
  const timeOf = (list: readonly StoredRecord[]): number => list.at(-1)?.timestampMs ?? -Infinity;
  const merged: StoredRecord[] = [];
  while (merged.length < count && lists.some(({ length }) => length > 0))
    merged.push(lists.reduce((best, list) => (timeOf(list) >= timeOf(best) ? list : best)).pop()!);
  return merged.reverse();
}

function jsonOf(room: string, record: StoredRecord): object {
  const { topic, table, key, author, edit } = record;
  const bytes = key === null ? null : utf8Encode(key);
  return {
    room,
    ...(table && { table }),
    author,
    ...(edit && { editedMs: edit.timestampMs }),
    ...envelopeOf(topic, { ...record, key: bytes, leaderEpoch: -1 }),
  };
}

/** One line, so that a user's text cannot pass for the record of another. */
function lineOf({ timestampMs, topic, table, author, key, value }: StoredRecord): string {
  const text =
    value === null ? 'null' : (textOf(value) ?? `0x${Buffer.from(value).toString('hex')}`);
  const cells = [
    formatTime(timestampMs),
    table ? `${topic}/${table}` : topic,
    author ?? '-',
    key ?? '-',
    text,
  ];
  return `${cells.map(oneLine).join('  ')}\n`;
}
