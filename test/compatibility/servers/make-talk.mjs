// What two servers with peers tell each other in the control topic when a variable separates them, and the first deletes a room.
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makePeerTalk(writeProgram) {
  const program = await writeProgram(`
    export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
    export { createNodeLogger, startBroker, startGateway } from './packages/node/src/entries/broker.ts';
    export { connect } from './packages/node/src/entries/index.ts';
    export * as rooms from './packages/rooms/src/entry.ts';
  `);
  // A copy of the product reads the environment only once.
  const [first, second] = [await import(`${program}?first`), await import(`${program}?second`)];
  const log = [];
  const logger = first.createNodeLogger({ write: (line) => log.push(line) });
  const dataDir = mkdtempSync(join(tmpdir(), 'peer-talk-'));
  const common = { logger, config: first.PEERS };
  // The messages would name the variables of this machine.
  for (const name of Object.keys(process.env)) delete process.env[name];
  process.env.SHOP_OWNERS = 'ann';
  const broker = await first.startBroker({
    ...common,
    app: first.appOf(first.rooms),
    dataDir,
    port: 0,
  });
  const { brokers } = broker;
  process.env.SHOP_OWNERS = 'bob';
  const gateway = await second.startGateway({
    ...common,
    app: second.appOf(second.rooms),
    brokers,
  });
  while (log.filter((line) => line.includes('differs in SHOP_OWNERS')).length < 2) await pause(50);
  await broker.room('shop').delete();
  const bus = await first.connect({ brokers });
  const control = first.rooms.topic(first.CONTROL, { key: 'string', value: 'string' });
  const messages = [];
  for await (const { key, value } of bus.consume(control, { from: 'earliest' })) {
    if (key === 'server') messages.push(value);
    if (value.includes('"answers":[[')) break;
  }
  await bus.close();
  await gateway.stop();
  await broker.stop();
  return { messages, server: await takeFiles(dataDir) };
}
