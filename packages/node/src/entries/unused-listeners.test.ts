import { expect, it } from 'vitest';
import { createNodeLogger, startBroker, type BrokerOptions } from './broker.ts';

async function warningsOf(options: BrokerOptions): Promise<string[]> {
  const lines: string[] = [];
  const logger = createNodeLogger({ level: 'warn', write: (line) => lines.push(line) });
  await (await startBroker({ ...options, logger })).stop();
  return lines.filter((it) => it.includes('does not open the listener'));
}

it('warns of a configured listener that the defaults of the options replace', async () => {
  const config = { listeners: 'PLAINTEXT://127.0.0.1:19092,WS://127.0.0.1:0' };
  expect(await warningsOf({ config })).toEqual([
    expect.stringContaining('port: 19092'),
    expect.stringContaining('httpPort: 0'),
  ]);
  expect(await warningsOf({ config, port: 0, httpPort: 0 })).toEqual([]);
});
