// A Cloudflare Worker that tests the `odradek` package in workerd, Cloudflare's runtime. It connects to two brokers:
// one outside workerd, and one that runs in a Durable Object.
import { connect, createClientHost } from 'odradek';
import { startBroker } from 'odradek/broker';

const outcomeOf = async (open) => {
  try {
    const bus = await open();
    await bus.send('words', { value: 'hello' });
    for await (const { value } of bus.consume('words', { from: 'earliest' })) {
      await bus.close();
      return { works: value === 'hello' };
    }
  } catch (error) {
    return { works: false, error: String(error?.stack ?? error) };
  }
};
const producer = { mayCreateTopics: true };

export class Events {
  constructor(context) {
    this.broker = startBroker({ storage: context.storage });
  }

  async fetch() {
    return Response.json(await outcomeOf(async () => (await this.broker).connect({ producer })));
  }
}

export default {
  async fetch(_, { BROKER: brokers, EVENTS }) {
    const host = createClientHost({ secure: false });
    const client = await outcomeOf(() => connect({ brokers, host, producer }));
    const response = await EVENTS.get(EVENTS.idFromName('one')).fetch('http://events/');
    return Response.json({ client, broker: await response.json() });
  },
};
