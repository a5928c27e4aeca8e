import type { EmbeddedBroker } from 'odradek/broker';
import type * as Rooms from 'odradek/rooms';

export const appOf = ({ defineApp, topic }: typeof Rooms) =>
  defineApp({
    topics: [topic('people', { keep: 'latest', partitions: 1 })],
    authenticate: () => undefined,
    rooms: { ':name': { read: () => true } },
  });

/** Changes the row of a table as plain SQL does, and erases a user. */
export async function changeAndErase(broker: EmbeddedBroker, position: number, text: string) {
  const port = broker.bridgePort();
  await port.protectRows({ source: { id: 'db' } });
  const row = { key: 'a', value: Buffer.from(JSON.stringify(text)), version: 1, author: null };
  const change = { ...row, position, transaction: text, isOfTable: true, hasMore: false };
  await port.logOf('db').write('a', 'people', [change]);
  return broker.eraseAuthor('ann');
}
