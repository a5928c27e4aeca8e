import { openRooms } from 'odradek/app';
import { messages, polls } from './shared.js';

const user = new URLSearchParams(location.search).get('user') ?? 'ada';
const element = (id) => document.getElementById(id);
const show = (id, text) => (element(id).textContent = text);

async function credentials() {
  const response = await fetch('/token', { method: 'POST', body: user });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

function render(store, draw) {
  store.subscribe(() => draw(store.getSnapshot()));
  draw(store.getSnapshot());
}

function onSubmit(id, send) {
  const form = document.forms.namedItem(id);
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    send(Object.fromEntries(new FormData(form))).catch((error) => show('status', error));
    form.reset();
  });
}

// With a name for each user, two users can be open side by side in one browser.
const rooms = await openRooms({ name: `polls-${user}`, user, credentials }).catch((error) => {
  show('status', error);
  throw error;
});
const lobby = rooms.room('lobby');
const poll = polls.get(rooms, 'lobby');

rooms.onRefused(({ reason }) => show('status', `Refused: ${reason}`));
render(rooms, ({ connection, lastError }) =>
  show('status', `${user} is ${connection}${lastError ? `: ${lastError}` : ''}`),
);

lobby.presence.set({});
render(lobby.presence, (members) => show('members', members.map((it) => it.user.id).join(', ')));
render(lobby.timeline(messages, { last: 20 }), (timeline) =>
  show(
    'log',
    timeline.messages.map(({ author, value }) => `${author ?? user}: ${value}`).join('\n'),
  ),
);
onSubmit('say', ({ text }) => lobby.publish(messages, { value: text }));

render(poll, ({ value, context: { question, votes } }) => {
  const count = (isYes) => Object.values(votes).filter((vote) => vote === isYes).length;
  show('result', question && `${question} ${count(true)} yes, ${count(false)} no (${value})`);
  element('ask').hidden = value === 'open';
  element('vote').hidden = value !== 'open';
});
onSubmit('ask', ({ question, seconds }) =>
  poll.send({ type: 'ask', question, seconds: Number(seconds) }),
);
for (const id of ['yes', 'no'])
  element(id).addEventListener('click', () => poll.send({ type: 'vote', isYes: id === 'yes' }));
