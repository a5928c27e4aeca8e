/** What two people do in the team chat, whatever servers are behind it. */
import { expect } from 'vitest';
import { WAIT_MS_MAX } from '../../support/until.ts';
import type { TabBrowser } from '../../support/tab-browsers.ts';
import type { ChatServer } from './chat-server.ts';
import { Person, type Screen } from './person.ts';

export const shows = (person: Person, screen: Partial<Screen>): Promise<void> =>
  expect.poll(() => person.sees(), { timeout: WAIT_MS_MAX }).toMatchObject(screen);

export const numbered = (prefix: string, count: number, first = 0): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${first + index}`);

/** The two host names give them separate cookies and storage in one browser. */
export async function signIn(browser: TabBrowser, port: number): Promise<[Person, Person]> {
  return [
    await Person.open(browser, `http://127.0.0.1:${port}`, 'ada'),
    await Person.open(browser, `http://localhost:${port}`, 'bob'),
  ];
}

/** Loads older messages until the person sees as many. */
export async function scrollsBack(person: Person, count: number): Promise<readonly string[]> {
  for (let shown; (shown = (await person.sees()).messages).length < count;) {
    await person.clicks('Older');
    await expect
      .poll(async () => (await person.sees()).messages.length)
      .toBeGreaterThan(shown.length);
  }
  return (await person.sees()).messages;
}

/**
 * Both write while each of `victims` in turn is killed, and started again after the others have taken over. Then both must
 * see the same messages, each once and in its author's order.
 */
export async function writeWhileServersAreKilled(
  [ada, bob]: readonly [Person, Person],
  victims: readonly Pick<ChatServer, 'kill' | 'start'>[],
): Promise<void> {
  await shows(ada, { others: 'bob is here' });
  let count = 0;
  const bothWrite = async (more: number): Promise<void> => {
    await ada.enters('Message', ...numbered('a', more, count));
    await bob.enters('Message', ...numbered('b', more, count));
    count += more;
  };
  for (const victim of victims) {
    await Promise.all([bothWrite(4), victim.kill()]);
    await bothWrite(2);
    for (const person of [ada, bob])
      await expect
        .poll(async () => (await person.sees()).messages, { timeout: WAIT_MS_MAX })
        .toEqual(expect.arrayContaining([`ada a${count - 1}`, `bob b${count - 1}`]));
    await victim.start();
  }
  const seen = await scrollsBack(ada, 2 * count);
  expect(seen.filter((text) => text.startsWith('ada'))).toEqual(numbered('ada a', count));
  expect(seen.filter((text) => text.startsWith('bob'))).toEqual(numbered('bob b', count));
  expect(await scrollsBack(bob, 2 * count)).toEqual(seen);

  await ada.enters('New task', 'review');
  await bob.clicks('review');
  await shows(bob, { tasks: ['review ada'], refusal: 'Refused: only its owner may edit a task' });
  await ada.clicks('review');
  await ada.types('so');
  await shows(bob, { tasks: ['+review ada'], others: 'ada is typing' });
}
