/** The names that a shell offers behind `odradek room`. */
import type { Cluster } from '@odradek/client';
import { RoomOperator, listApps } from '@odradek/rooms/operator';
import { chosenApp } from './operator.ts';

const ROOMS_MAX = 200;
/** Users choose the names of rooms, and a shell may expand what it is offered. */
const HARMLESS = /^[\p{L}\p{N}_][\p{L}\p{N}_./@-]*$/u;

export async function namesToComplete(
  cluster: Cluster,
  words: readonly string[],
  app: string | undefined,
): Promise<Record<'apps' | 'rooms' | 'topics', readonly string[]>> {
  const names = { apps: await listApps(cluster), rooms: [], topics: [] };
  const [before, last] = words.slice(-2) as [string, string];
  const isFor = (option: string): boolean => before === option || last.startsWith(`${option}=`);
  const operator = (): RoomOperator => new RoomOperator(cluster, chosenApp(names.apps, app));
  if (isFor('--topic') || isFor('-t'))
    return {
      ...names,
      topics: (await operator().topics())
        .flatMap((it) => [it, ...(it.tables ?? [])])
        .map(({ name }) => name),
    };
  const takesRoom =
    words.length > 2 && ['describe', 'tail', 'export', 'delete'].includes(words[1]!);
  if (isFor('--app') || !(isFor('--room') || (takesRoom && !last.startsWith('-')))) return names;
  const { rooms } = await operator().list({ count: ROOMS_MAX });
  return { ...names, rooms: rooms.map(({ room }) => room).filter((room) => HARMLESS.test(room)) };
}
