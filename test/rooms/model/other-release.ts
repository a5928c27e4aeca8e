/** Checks, while one server runs the other release of the app, that each server's pages and calls get its own rules and views. */
import { ClientPage } from '@odradek/simulator/testing/rooms';
import { NEWCOMER, VETERAN, readerTopics } from './app.ts';
import { ROOMS } from './model.ts';
import type { Site } from './site.ts';

/** Nobody writes to the further rooms. With them, each server of a group owns one. */
const PROBED = [...ROOMS, ...Array.from({ length: 6 }, (_, number) => `empty${number}`)];
const { tasks } = readerTopics(2);
const LOAD_MS = 1500;

/** Undefined if the user may not read them. */
type Rows = readonly { readonly value: object }[] | undefined;

/** Returns a line for each answer that comes from the wrong release. */
export async function misjudged(site: Site, machineOfOther: string): Promise<string[]> {
  const { world } = site;
  const visits = world.servers.flatMap((node, at) =>
    [NEWCOMER, VETERAN].map((user) => {
      const page = new ClientPage(world, user, world.newName(user));
      page.server = at;
      return { node, user, page, front: page.front() };
    }),
  );
  for (const { page, front } of visits) {
    await page.lead();
    for (const room of PROBED)
      front
        .room(room)
        .rows(tasks)
        .subscribe(() => {});
  }
  await world.wait(LOAD_MS);
  const lines: string[] = [];
  for (const { node, user, page, front } of visits) {
    const isOther = node.machine === machineOfOther;
    const isFirstVersion = node.app.topics.get('tasks')!.version === undefined;
    const check = (what: string, room: string, rows: Rows): void => {
      const isRight =
        (rows !== undefined) === (user === (isOther ? NEWCOMER : VETERAN)) &&
        (rows ?? []).every(({ value }) => 'price' in value !== isOther);
      if (!isRight)
        lines.push(
          `${what} of ${user} at ${node.machine} in ${room} is judged by the wrong release: ${JSON.stringify(rows) ?? 'refused'}`,
        );
    };
    for (const room of PROBED) {
      const { rows, completeAtMs, isReady } = front.room(room).rows(tasks).getSnapshot();
      // After a rollback the view leaves out the newer rows, so the table is not complete.
      const mayLackRows = isOther && isFirstVersion;
      const isLoaded = isReady && front.room(room).getSnapshot().state === 'joined';
      const isAnswered = completeAtMs !== undefined || (mayLackRows && isLoaded);
      check('a page', room, isAnswered ? [...rows.values()] : undefined);
      front.room(room).leave();
      const asked = node.server!.room(room).query('tasks', { user: { id: user } });
      // With or without a view, a call is refused for these rows, but only after the rule has allowed it.
      const answer = asked.catch((error) =>
        isFirstVersion && error.errorName === 'ServerOutdated' ? [] : unlessDenied(error),
      );
      check('a call', room, (await world.result(answer)) as Rows);
    }
    page.crash();
  }
  return lines;
}

function unlessDenied(error: { readonly errorName?: string }): undefined {
  if (error.errorName !== 'NotAllowed') throw error;
  return undefined;
}
