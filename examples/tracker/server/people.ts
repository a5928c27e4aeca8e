/** The board has everybody's name, so that pages know it offline, too. */
import type { ServerRoom } from 'odradek/app';
import { formerPeople, people, type Member } from '../shared/topics.ts';
import { log } from './log.ts';

export async function introduce(board: ServerRoom, member: Member): Promise<void> {
  const { id, name = '', isGuest } = member;
  const known = (await board.get(people, id))?.value;
  if (known?.name !== name || known.isGuest !== isGuest)
    await board.publish(people, { key: id, value: { name, isGuest }, author: id });
}

/** The server also starts if this fails, as on a full disk. The next start copies the rest. */
export async function copyFormerPeople(board: ServerRoom): Promise<void> {
  try {
    for (const { key, value } of await board.query(formerPeople))
      if ((await board.get(people, key)) === undefined)
        await board.publish(people, { key, value, author: key });
  } catch (error) {
    log.warn('the names of an earlier version were not copied', { error });
  }
}
