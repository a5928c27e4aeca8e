/**
 * Gets zstd.wasm for a web worker that the package `odradek` has started. The worker's script has a blob URL, so the
 * worker cannot load files by a relative URL. Instead it sends the message `ZSTD_REQUEST` to its page, and the page
 * answers with the file.
 */
export const ZSTD_REQUEST = 'odradek: zstd.wasm';

export const zstdWasm = (): Promise<Uint8Array> =>
  new Promise((resolve, reject) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = ({ data }: MessageEvent<Uint8Array | undefined>) => {
      port1.close();
      if (data === undefined) reject(new Error('the page cannot load zstd.wasm'));
      else resolve(data);
    };
    globalThis.postMessage(ZSTD_REQUEST, [port2]);
  });
