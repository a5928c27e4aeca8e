import { openRooms } from 'odradek/app';
import { messages, polls } from './shared.js';

const element = (id) => document.getElementById(id);
const show = (id, text) => (element(id).textContent = text);

/**
 * @param {{ name: string, password?: string }} login
 * @returns {Promise<string>} the name
 */
async function signIn({ name, password = '' }) {
  const response = await fetch('/token', { method: 'POST', body: `${name}:${password}` });
  if (!response.ok) throw new Error(await response.text());
  localStorage.setItem(`token of ${name}`, await response.text());
  localStorage.setItem('user', name);
  return name;
}

function render(store, draw) {
  store.subscribe(() => draw(store.getSnapshot()));
  draw(store.getSnapshot());
}

function onSubmit(id, send) {
  const form = document.forms.namedItem(id);
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    show('problem', '');
    send(Object.fromEntries(new FormData(form))).catch((error) => show('problem', error.message));
    form.reset();
  });
}

/** @type {(name: string) => void} */
let onSignedIn;
onSubmit('sign-in', async (login) => onSignedIn(await signIn(login)));

/** @returns {Promise<string>} */
function askForUser() {
  show('status', 'Signed out');
  element('sign-in').hidden = false;
  return new Promise((resolve) => (onSignedIn = resolve));
}

/** @returns {Promise<string>} */
async function findUser() {
  const name = new URLSearchParams(location.search).get('user') ?? localStorage.getItem('user');
  if (!name) return askForUser();
  // In development a name is enough.
  return localStorage.getItem(`token of ${name}`) ? name : signIn({ name }).catch(askForUser);
}

const user = await findUser();
// The server refuses 'none', and then the page asks for a sign-in.
const credentials = async () => localStorage.getItem(`token of ${user}`) ?? 'none';
// With a name for each user, two users can be open side by side in one browser.
const rooms = await openRooms({ name: `polls-${user}`, user, credentials }).catch((error) => {
  show('status', error);
  throw error;
});
onSignedIn = (name) => (name === user ? rooms.resume() : location.assign(`/?user=${name}`));
element('say').hidden = false;
const lobby = rooms.room('lobby');
const poll = polls.get(rooms, 'lobby');

// A refused write may be the only copy of the user's work, so the user decides about it.
rooms.onRefused((write) => {
  const notice = element('refusals').appendChild(document.createElement('p'));
  notice.append(`Refused: ${write.reason}`);
  const choices = { 'Try again': () => write.resend(), Discard: () => write.discard() };
  for (const [label, choose] of Object.entries(choices)) {
    const button = document.createElement('button');
    button.textContent = label;
    button.addEventListener('click', () => {
      notice.remove();
      choose().catch((error) => show('problem', error.message));
    });
    notice.append(' ', button);
  }
});
render(rooms, ({ connection, lastError, pending, problems, unauthenticated, outdated }) => {
  const parts = [
    `${user} is ${connection}`,
    pending > 0 && `${pending} unsent`,
    lastError,
    ...problems,
  ];
  show('status', parts.filter(Boolean).join(', '));
  element('sign-in').hidden = !unauthenticated;
  element('outdated').hidden = !outdated;
});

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
