import { expect, it } from 'vitest';
import { hostBroker } from './host-broker.ts';

it('refuses `console` as the logger with a remedy', async () => {
  await expect(hostBroker({ name: 'app', logger: console } as never)).rejects.toThrow(
    'hostBroker: `logger` needs the method `child`',
  );
});
