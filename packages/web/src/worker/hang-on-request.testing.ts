/**
 * Lets tests simulate a failure in a web worker. After the worker has called `hangOnRequest`, the page can send it a
 * message that makes it hang or throw an uncaught error.
 */
export function hangOnRequest(): void {
  globalThis.addEventListener(
    'message',
    ({ data }: MessageEvent<{ hangForMs?: number; fails?: true }>) => {
      if (data.fails) throw new Error('an uncaught error');
      if (data.hangForMs !== undefined) hang(data.hangForMs);
    },
  );
}

/** Blocks this worker like an endless loop, but without using the processor. */
export function hang(forMs: number): void {
  const memory = new WebAssembly.Memory({ shared: true, initial: 1, maximum: 1 });
  Atomics.wait(new Int32Array(memory.buffer), 0, 0, forMs);
}
