import { children, openRooms, parent, query } from 'odradek/app';
import { comments, issues, people } from './odradek-shared.js';

const room = (await openRooms({ name: 'app', user: 'ann' })).room('project');
const newest = query(room, issues, {
  index: 'byLabel',
  where: { labels: 'label1', state: 'open' },
  order: 'desc',
  limit: 50,
  with: {
    person: parent(people, 'owner'),
    latest: children(comments, { index: 'byIssue', order: 'desc', limit: 3 }),
  },
});
const plain = ({ value, related }) => ({
  ...value,
  person: related.person?.value,
  latest: related.latest.map((comment) => comment.value),
});
newest.subscribe(() => window.show(newest.getSnapshot().rows.map(plain)));
