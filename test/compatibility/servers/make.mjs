// What a server with peers tells the others: its group, and a recheck of Ann in the room `shop`. Its files come with it.
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takeFiles } from '../earlier-version.mjs';

export async function makeServers(writeProgram) {
  const product = await import(
    await writeProgram(`
      export * from ${JSON.stringify(fileURLToPath(new URL('app.ts', import.meta.url)))};
      export { createNodeLogger, startBroker } from './packages/node/src/entries/broker.ts';
      export { connect } from './packages/node/src/entries/index.ts';
      export * as rooms from './packages/rooms/src/entry.ts';
    `)
  );
  const { rooms, CONTROL, PEERS } = product;
  const dataDir = mkdtempSync(join(tmpdir(), 'servers-'));
  const log = [];
  const logger = product.createNodeLogger({ write: (line) => log.push(line) });
  const app = product.appOf(rooms);
  const broker = await product.startBroker({ app, dataDir, port: 0, logger, config: PEERS });
  await broker.recheck({ user: 'ann', room: 'shop' });
  const bus = await product.connect({ brokers: broker.brokers });
  const control = rooms.topic(CONTROL, { key: 'string', value: 'string' });
  let recheck;
  for await (const { key, value } of bus.consume(control, { from: 'earliest' })) {
    recheck = { key, value };
    if (value.includes('"rechecks"')) break;
  }
  await bus.close();
  await broker.stop();
  return { recheck, group: product.groupIn(log), server: await takeFiles(dataDir) };
}
