import type { Clock, Connection } from '@odradek/ports';
import { expect, it, vi } from 'vitest';
import { HighTime } from '../log/high-time.ts';
import { Output, Outputs } from './output.ts';

it('ends a full message, unless its frames belong together', () => {
  const send = vi.fn<() => boolean>(() => true);
  const output = new Output(
    { send } as Partial<Connection> as Connection,
    new Outputs({ monotonicMs: () => 0 } as Clock, new HighTime({} as Clock)),
  );
  const sendMuch = (): void => {
    for (let count = 0; count < 4; count++) output.sendFrames(new Uint8Array(40_000));
  };
  output.together(sendMuch);
  expect(send).toHaveBeenCalledTimes(1);
  sendMuch();
  expect(send).toHaveBeenCalledTimes(3);
});
