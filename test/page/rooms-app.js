// The page of the tests that rooms-site.ts serves. `open` gets the options that both imports share.
export function install(open, topic) {
  const messages = topic('messages');
  const problems = [];
  addEventListener('unhandledrejection', ({ reason }) => problems.push(String(reason)));
  addEventListener('securitypolicyviolation', (it) => problems.push(it.violatedDirective));
  let timeline;

  const app = (globalThis.app = {
    problems: () => problems,
    async open(user, room, options = {}) {
      app.opened = await open({ name: 'chat', user, ...options });
      app.room = app.opened.room(room);
      timeline = app.room.timeline(messages);
      timeline.subscribe(() => {});
    },
    publish: (value) => app.room.publish(messages, { value }).then(() => {}),
    /** A pending message has a question mark. */
    shown: () =>
      timeline
        .getSnapshot()
        .messages.map(({ value, offset }) => value + (offset < 0 ? '?' : ''))
        .join(),
    status() {
      const snapshot = app.opened.getSnapshot();
      return { ...snapshot, ...snapshot.rooms };
    },
    async firstOf(localTopic) {
      for await (const { value } of app.opened.consume(localTopic, { from: 'earliest' }))
        return value;
    },
    signOut: (options) => app.opened.signOut(options).catch(({ name, count }) => ({ name, count })),
  });

  const room = /^#story\/(.+)/.exec(location.hash)?.[1];
  if (room !== undefined)
    void story(room)
      .catch(String)
      .then((result) => fetch(`/result?${encodeURIComponent(JSON.stringify(result))}`));
}

async function until(holds) {
  while (!holds()) await new Promise((resolve) => setTimeout(resolve, 20));
}

/** A test cannot control WebKit, so this page opens two tabs and controls them itself. */
async function story(room) {
  const seen = {};
  const start = async (tab, before) => {
    await until(() => tab.app !== undefined && tab.app !== before);
    await tab.app.open('ann', room);
    return tab;
  };
  const allShow = (text, ...tabs) => until(() => tabs.every(({ app }) => app.shown() === text));
  const first = await start(window.open(location.pathname));
  await first.app.publish('one');
  await allShow('one', first);
  const second = await start(window.open(location.pathname));
  await second.app.publish('two');
  await allShow('one,two', first, second);
  const { held } = await navigator.locks.query();
  seen.leaders = held.filter(({ name }) => name === 'odradek/chat/rooms').length;

  first.close();
  await second.app.publish('three');
  await allShow('one,two,three', second);

  await second.app.opened.flush();
  await fetch('/offline');
  await until(() => second.app.status().connection === 'offline');
  await second.app.publish('four');
  const before = second.app;
  second.location.reload();
  await start(second, before);
  await until(() => second.app.shown().endsWith('four?') && second.app.status().pending > 0);
  seen.pending = second.app.status().pending;
  seen.isDurable = second.app.status().isDurable;

  await fetch('/online');
  second.app.opened.resume();
  await allShow('one,two,three,four', second);
  await second.app.opened.flush();
  seen.signedOut = await second.app.signOut();
  seen.problems = [...before.problems(), ...second.app.problems()];
  second.close();
  return seen;
}
