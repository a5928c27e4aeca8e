/**
 * Calculates CRC-32C with WebAssembly, or with JavaScript if the page forbids WebAssembly. For chunks of 16 KiB in
 * Chromium, WebAssembly reaches 2.4 GB/s, and JavaScript 1.1 GB/s. For chunks of less than 200 bytes, WebAssembly is
 * not faster than JavaScript.
 */
import type { Crc32c } from '@odradek/ports';
import { crc32cJs, createWasmCrc32c } from '@odradek/protocol';

/**
 * Returns a function that calculates CRC-32C. It is compiled at the first call. If a Content-Security-Policy forbids
 * WebAssembly, it uses JavaScript.
 */
export function createBrowserCrc32c(): Crc32c {
  let crc32c: Crc32c = (bytes, seed) => {
    try {
      crc32c = createWasmCrc32c(WebAssembly);
    } catch {
      crc32c = crc32cJs;
    }
    return crc32c(bytes, seed);
  };
  return (bytes, seed) => crc32c(bytes, seed);
}
