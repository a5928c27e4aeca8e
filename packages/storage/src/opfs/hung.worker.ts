/**
 * A web worker that keeps appending to a file in a volume (a broker's storage). hung.test.ts makes the worker hang, and
 * then checks whether another worker can take over the volume.
 */
import { openOpfsVolume } from './index.ts';

export interface HungTask {
  readonly name: string;
  /** Takes the volume from another worker that hangs. */
  readonly takeOver: boolean;
}
export type HungReport =
  | { readonly durable: number }
  | { readonly found: readonly number[] }
  | { readonly failed: string };

const post = (message: HungReport): void => postMessage(message);
let hangForMs = 0;

/** Blocks this worker like an endless loop, but without using the processor. */
function hang(forMs: number): void {
  const memory = new WebAssembly.Memory({ shared: true, initial: 1, maximum: 1 });
  Atomics.wait(new Int32Array(memory.buffer), 0, 0, forMs);
}

async function write({ name, takeOver }: HungTask): Promise<void> {
  const volume = await openOpfsVolume({ name, takeOver });
  const file = await volume.open('log');
  post({ found: [...(await file.read(0, file.sizeBytes))] });
  for (let next = file.sizeBytes; ; next++) {
    await file.append([Uint8Array.of(next & 0xff)]);
    // The worker hangs between the append and the sync of a record, while the report of the last record is in flight.
    if (hangForMs > 0) {
      hang(hangForMs);
      hangForMs = 0;
    }
    await file.sync();
    await volume.replace('last', Uint8Array.of(next & 0xff));
    post({ durable: next });
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

addEventListener('message', ({ data }: MessageEvent<HungTask | { readonly hangForMs: number }>) => {
  if ('hangForMs' in data) hangForMs = data.hangForMs;
  else
    write(data).catch((error: Error & { kind?: string }) =>
      post({ failed: error.kind ?? String(error) }),
    );
});
