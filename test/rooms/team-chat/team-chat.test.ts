/** Drives examples/team-chat in real browsers: on one broker, and on three behind nginx while one is killed. */
import { beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../../support/free-port.ts';
import { expectLimitedAttempts } from '../../support/limited-attempts.ts';
import { passwordOf } from '../../support/template-access.ts';
import { startNginx } from '../../support/nginx.ts';
import { chromiumOrAll, tabBrowsers } from '../../support/tab-browsers.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { HandMadePage } from '../hosting/hand-made-page.ts';
import { ChatServer, buildChat, startChatObject } from './chat-server.ts';
import { Person } from './person.ts';
import { numbered, scrollsBack, shows, signIn, writeWhileServersAreKilled } from './stories.ts';

beforeAll(buildChat);

describe.each(tabBrowsers)('the team chat in $name', ({ start }) => {
  it('works on one broker, while that is down, and after the sessions have ended', async () => {
    await using server = await ChatServer.create();
    await server.start();
    await using profile = await temporaryFolder();
    await using browser = await start(profile.path);
    const [ada, bob] = await signIn(browser, server.port);

    await shows(ada, { status: 'Online', others: 'bob is here' });
    await bob.types('hel');
    await shows(ada, { others: 'bob is typing' });
    await bob.enters('Message', '<b>hello</b>');
    await shows(ada, { others: 'bob is here', messages: ['bob <b>hello</b>'] });

    await ada.opens('Random');
    await ada.enters('Message', ...numbered('m', 25));
    await shows(bob, { others: '', rooms: ['General', 'Random 25', 'Only you'] });
    await bob.opens('Random');
    await shows(bob, {
      messages: numbered('ada m', 20, 5),
      rooms: ['General', 'Random', 'Only you'],
    });
    expect(await scrollsBack(bob, 25)).toEqual(numbered('ada m', 25));

    for (const person of [ada, bob]) await person.opens('General');
    await ada.enters('New task', 'deploy', 'review');
    await shows(bob, { tasks: ['deploy ada', 'review ada'] });

    await ada.notes('plan');
    await shows(bob, { note: 'plan' });

    await bob.isInstalled();
    await server.kill();
    await shows(bob, { status: expect.not.stringMatching(/^Online/), others: '' });
    await ada.clicks('deploy');
    await bob.clicks('review');
    await bob.enters('Message', 'offline 1', 'offline 2');
    await ada.notes('the ', 'start');
    await bob.notes(' b');
    const offline = {
      note: 'plan b',
      messages: ['bob <b>hello</b>', 'bob offline 1?', 'bob offline 2?'],
      tasks: ['deploy ada', '+review ada?'],
    };
    await shows(bob, offline);
    const again = await Person.open(browser, `http://localhost:${server.port}`);
    await shows(again, offline);
    await bob.closes();

    await server.start({ SECRET: 'another secret, which ends all sessions' });
    for (const [person, name] of [
      [ada, 'ada'],
      [again, 'bob'],
    ] as const) {
      await shows(person, { signIn: expect.stringContaining(`Sign in as ${name} to send your`) });
      await person.signsIn(name);
    }
    const online = {
      signIn: '',
      note: 'the plan b',
      messages: ['bob <b>hello</b>', 'bob offline 1', 'bob offline 2'],
      tasks: ['+deploy ada', 'review ada'],
    };
    await shows(ada, { ...online, refusal: '' });
    await shows(again, { ...online, refusal: 'Refused: only its owner may edit a task' });
    await again.clicks('Dismiss');
    await shows(again, { refusal: '' });
    await again.signsOut();
    await shows(ada, { others: '' });
  });
});

// To a browser, a killed broker of three is a broken connection, as in the test above.
describe.each(chromiumOrAll)('the team chat in $name', ({ start }) => {
  it('works on three brokers behind nginx, while one is killed', async () => {
    const ports = [await freePort(), await freePort(), await freePort()];
    const voters = ports.map((port, index) => `${index + 1}@127.0.0.1:${port}`).join(',');
    const member = (id: number): Promise<ChatServer> =>
      ChatServer.create({
        CONFIG: JSON.stringify({
          'node.id': id,
          'controller.quorum.voters': voters,
          'broker.session.timeout.ms': 4000,
        }),
      });
    await using first = await member(1);
    await using second = await member(2);
    await using third = await member(3);
    const servers = [first, second, third];
    await Promise.all(servers.map((server) => server.start()));
    await using nginx = await startNginx(servers.map(({ port }) => port));
    await using profile = await temporaryFolder();
    await using browser = await start(profile.path);
    await writeWhileServersAreKilled(await signIn(browser, nginx.port), servers);
  });
});

it('works in Chromium behind a proxy that refuses WebSockets', async () => {
  await using server = await ChatServer.create();
  await server.start();
  await using nginx = await startNginx([server.port], { refusesWebSockets: true });
  await using profile = await temporaryFolder();
  await using browser = await tabBrowsers[0]!.start(profile.path);
  await expect(HandMadePage.open(`ws://127.0.0.1:${nginx.port}/bus`)).rejects.toThrow('403');
  const [ada, bob] = await signIn(browser, nginx.port);

  await shows(ada, { status: 'Online', others: 'bob is here' });
  await bob.types('hel');
  await shows(ada, { others: 'bob is typing' });
  await bob.enters('Message', ...numbered('m', 10));
  await shows(ada, { messages: numbered('bob m', 10) });
  await ada.enters('New task', 'review');
  await bob.clicks('review');
  await shows(bob, { tasks: ['review ada'], refusal: 'Refused: only its owner may edit a task' });
  await bob.signsOut();
  await shows(ada, { others: '' });
});

it('the team chat works in a Durable Object, and while workerd is killed', async () => {
  await using workerd = await startChatObject();
  await using profile = await temporaryFolder();
  await using browser = await tabBrowsers[0]!.start(profile.path);
  const [ada, bob] = await signIn(browser, workerd.port);
  await writeWhileServersAreKilled([ada, bob], [{ kill: workerd.restart, start: async () => {} }]);
  await bob.signsOut();
  await shows(ada, { others: '' });
  const login = `ada:${passwordOf('ada')}`;
  await expectLimitedAttempts(`${workerd.url}/sign-in`, login, 'cf-connecting-ip');
});
