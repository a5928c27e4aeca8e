// Checks that the installed `odradek` package works in Node, Bun and Deno. This program starts a broker in-process,
// connects a client to it, and prints one result for the broker and one for the client.
import { connect } from 'odradek';
import { startBroker } from 'odradek/broker';
import { Kafka } from 'odradek/kafkajs';

const outcomeOf = async (run) => {
  try {
    return { works: (await run()) === 'hello' };
  } catch (error) {
    return { works: false, error: String(error?.stack ?? error) };
  }
};

let broker;
const started = await outcomeOf(async () => {
  broker = await startBroker({ httpPort: 0 });
  const { ok } = await fetch(`${broker.url}/healthz`);
  return ok && 'hello';
});
const client = await outcomeOf(async () => {
  const bus = await connect({
    brokers: broker.brokers,
    producer: { mayCreateTopics: true, compression: 'zstd' },
  });
  await bus.send('words', { value: 'hello' });
  for await (const { value } of bus.consume('words', { from: 'earliest' })) {
    const admin = new Kafka({ brokers: [broker.brokers] }).admin();
    await admin.connect();
    const topics = await admin.listTopics();
    await admin.disconnect();
    await bus.close();
    return topics.includes('words') && value;
  }
});
await broker?.stop();
console.log(JSON.stringify({ client, broker: started }));
