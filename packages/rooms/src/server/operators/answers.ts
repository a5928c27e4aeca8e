/** Checks the question of an operator, and finds its answer. No answer contains a record, but a reason may quote one. */
import {
  OFFSETS_PER_ANSWER_MAX,
  ROOMS_PER_ANSWER_MAX,
  type Exchanges,
  type RoomDescription,
} from '../../operator/questions.ts';
import type { RoomServer } from '../api.ts';
import type { Pages } from '../connections/pages.ts';
import { lacksItsFiles } from '../erasure/postponed-files.ts';
import { topicOf } from '../server-code/room-arguments.ts';
import { describeActivity } from './activity-answer.ts';
import type { Fields } from './question-desk.ts';
import { listOnline, listStored, summariesOf } from './summaries.ts';
import { describeUser, fittingItems } from './user-answer.ts';
import type { Lookups } from './lookups.ts';

export async function answer(
  pages: Pages,
  lookups: Lookups,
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
      return list(lookups, topics, text('after'), whole('count', 1, ROOMS_PER_ANSWER_MAX));
    }
    case 'describe':
      return describe(lookups, room().name, await all());
    case 'offsets': {
      const end = Number.MAX_SAFE_INTEGER;
      const before = question['before'] === undefined ? end : whole('before', 0, end);
      const count = whole('count', 1, OFFSETS_PER_ANSWER_MAX);
      return lookups.offsets({ room: room().name, topic: await topic(), before, count });
    }
    case 'user':
      return describeUser(pages, text('user') ?? '');
    case 'activity':
      return describeActivity(pages, { room: text('room'), user: text('user') });
    case 'delete':
      return {
        ...(await room().delete()),
        ...((await lacksItsFiles(services)) && { leavesFiles: true }),
      };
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
  lookups: Lookups,
  room: string,
  topics: readonly string[],
): Promise<RoomDescription> {
  const [summary] = await summariesOf(lookups, [room], topics);
  const all = lookups.services.presence.membersOf(room);
  const revisions = summary!.topics.map(
    async ({ topic }) => [topic, await lookups.revision({ topic, room })] as const,
  );
  return {
    ...summary!,
    online: all.length,
    members: fittingItems(all),
    revisions: Object.fromEntries(await Promise.all(revisions)),
  };
}
