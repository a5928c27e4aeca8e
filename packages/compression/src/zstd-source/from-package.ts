/**
 * Loads zstd.wasm for web pages that use the package `odradek`. The package contains the WebAssembly code as a
 * JavaScript module, which is loaded when a page first needs zstd.
 */
export const zstdWasm = async (): Promise<Uint8Array> =>
  (await import('odradek:zstd.wasm')).default;
