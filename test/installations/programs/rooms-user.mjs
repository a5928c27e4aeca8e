// node rooms-user.mjs URL USER TEXT: says the text in a room, and prints the outcome and all that was said.
import { connect } from 'odradek';
import { messages } from './rooms-app.mjs';

const [rooms, user, text] = process.argv.slice(2);
const bus = await connect({ rooms, headers: { cookie: `user=${user}` } });
const room = bus.room('lobby');
const { state, reason } = await (await room.publish(messages, { value: { text } })).settled();
const timeline = room.timeline(messages);
await new Promise((resolve) =>
  timeline.subscribe(() => timeline.getSnapshot().isReady && resolve()),
);
const said = timeline.getSnapshot().messages.map(({ author, value }) => `${author}: ${value.text}`);
process.stdout.write(JSON.stringify({ state, reason, said }));
await bus.close();
