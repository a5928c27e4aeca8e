import { openRooms, query } from 'odradek/app';
import { issues, vote } from './odradek-shared.js';

const room = (await openRooms({ name: 'app', user: 'ann' })).room('team/1');
const newest = query(room, issues, {
  index: 'byState',
  where: { state: 'open' },
  order: 'desc',
  limit: 50,
});
newest.subscribe(() => window.show(newest.getSnapshot().rows.map(({ value }) => value)));
window.vote = async (id) => void (await room.mutate(vote, id));
