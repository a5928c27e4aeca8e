/**
 * Declares the module `odradek:zstd.wasm`, which contains zstd compiled to WebAssembly. The module is supplied by
 * scripts/package/page.mjs when the `odradek` package is built.
 */
declare module 'odradek:zstd.wasm' {
  const bytes: Uint8Array;
  export default bytes;
}
