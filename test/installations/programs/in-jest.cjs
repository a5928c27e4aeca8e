const { startTestBroker } = require('odradek/testing');
let broker;
beforeAll(async () => (broker = await startTestBroker()));
afterAll(() => broker.stop());

test('a consumer reads the event that was sent', async () => {
  const bus = await broker.connect({ producer: { mayCreateTopics: true } });
  await bus.send('events', { value: 'hello' });
  for await (const { value } of bus.consume('events', { from: 'earliest' })) {
    expect(value).toBe('hello');
    break;
  }
  await bus.close();
});

test('a client logs in with a token over a WebSocket', async () => {
  expect(await require('./libraries.cjs').logInWithToken()).toBe('hello');
}, 60_000);
