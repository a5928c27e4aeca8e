/** Checks the question of an operator, and finds its answer. No answer contains a record, but a reason may quote one. */
import {
  OFFSETS_PER_ANSWER_MAX,
  ROOMS_PER_ANSWER_MAX,
  type Exchanges,
  type RoomDescription,
  type RoomMember,
} from '../../operator/questions.ts';
import { splitName } from '../../queries/tables.ts';
import type { RoomServer } from '../api.ts';
import type { Services } from '../services.ts';
import type { Pages } from '../connections/pages.ts';
import { latestOffsets } from '../readers/latest-rows.ts';
import { topicOf } from '../server-room.ts';
import type { Fields } from './question-desk.ts';
import { listOnline, listStored, summariesOf } from './summaries.ts';
import { describeUser } from './user-answer.ts';

/** Of JSON. A character can take three bytes. */
const MEMBER_CHARACTERS_MAX = 128 * 1024;

export async function answer(
  pages: Pages,
  server: Pick<RoomServer, 'room' | 'recheck'>,
  question: Fields,
): Promise<Exchanges[keyof Exchanges]['answer']> {
  const { services } = pages;
  const text = (name: string): string | undefined => {
    const value = question[name];
    if (value === undefined || typeof value === 'string') return value;
    throw new RangeError(`\`${name}\` must be a string`);
  };
  const whole = (name: string, min: number, max: number): number => {
    const value = question[name] as number;
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw new RangeError(`\`${name}\` must be a whole number from ${min} to ${max}`);
  };
  const room = (): ReturnType<RoomServer['room']> => server.room(text('room') ?? '');
  const topic = async (): Promise<string> => {
    const name = text('topic') ?? '';
    const isKnown = services.app.topics.has(name) || (await all()).includes(name);
    return isKnown ? name : topicOf(services, name).name;
  };
  const all = (): Promise<readonly string[]> => services.otherTopics.followAll();
  switch (question['type']) {
    case 'list': {
      const topics = text('topic') === undefined ? await all() : [await topic()];
      if (services.app.tables?.has(topics[0]!))
        throw new RangeError(`${topics[0]} is a table: list the rooms of its topic`);
      const list = question['isOnline'] === true ? listOnline : listStored;
      return list(services, topics, text('after'), whole('count', 1, ROOMS_PER_ANSWER_MAX));
    }
    case 'describe':
      return describe(services, room().name, await all());
    case 'offsets': {
      const end = Number.MAX_SAFE_INTEGER;
      const before = question['before'] === undefined ? end : whole('before', 0, end);
      const count = whole('count', 1, OFFSETS_PER_ANSWER_MAX);
      return lastOffsets(services, room().name, await topic(), before, count);
    }
    case 'user':
      return describeUser(pages, text('user') ?? '');
    case 'delete':
      return room().delete();
    case 'recheck': {
      const [user, name] = [text('user'), text('room')];
      await server.recheck({
        ...(user !== undefined && { user }),
        ...(name !== undefined && { room: name }),
      });
      return {};
    }
    default:
      throw new RangeError('the room server does not know this question: it may be older');
  }
}

async function describe(
  services: Services,
  room: string,
  topics: readonly string[],
): Promise<RoomDescription> {
  const [summary] = await summariesOf(services, [room], topics);
  const all = services.presence.membersOf(room);
  const members: RoomMember[] = [];
  let characters = 0;
  for (const member of all) {
    characters += JSON.stringify(member).length;
    if (characters > MEMBER_CHARACTERS_MAX) break;
    members.push(member);
  }
  const revisions = summary!.topics.map(async ({ topic }) => {
    const { changedAt, digest } = await services.logs
      .of(topic, room)
      .partition.ask(({ rooms }) => rooms.get(room));
    return [topic, `${changedAt}:${digest}`] as const;
  });
  return {
    ...summary!,
    online: all.length,
    members,
    revisions: Object.fromEntries(await Promise.all(revisions)),
  };
}

async function lastOffsets(
  { logs }: Services,
  room: string,
  name: string,
  before: number,
  count: number,
): Promise<Exchanges['offsets']['answer']> {
  const [topic, table] = splitName(name);
  const { partition } = logs.of(topic, room);
  await partition.sync();
  const { nextOffset } = partition;
  const range = { after: -1, before: Math.min(before, nextOffset) };
  const rows =
    partition.hasRows &&
    (await latestOffsets(partition, { room, table, before: range.before, count: count + 1 }));
  return partition.ask(async (store) => {
    const found = rows || (await store.events.offsets(room, range, count + 1, 'newest'));
    const offsets = found.slice(-count);
    const edits: (readonly [number, number])[] = [];
    for (const offset of partition.hasRows ? [] : offsets) {
      const valueAt = await store.step(() => store.events.valueAt(room, offset));
      if (valueAt !== undefined && valueAt !== offset) edits.push([offset, valueAt]);
    }
    return {
      partition: partition.client.partition,
      offsets,
      edits,
      hasRows: partition.hasRows,
      hasOlder: found.length > count,
      nextOffset,
    };
  });
}
