/** Provides a clock, random numbers, cryptography and checksums in Node. packages/ports defines the interfaces. */
import { randomFillSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { longTimers, pooledNumbers } from '@odradek/ports';
import type { Clock, Crc32c, Cryptography, Random } from '@odradek/ports';
import { createWebCryptography } from '@odradek/ports/cryptography';
import { crc32cJs, createWasmCrc32c, type WebAssemblyLike } from '@odradek/protocol';

export function createNodeClock(): Clock {
  return {
    wallTimeMs: () => Date.now(),
    monotonicMs: () => performance.now(),
    ...longTimers(
      (callback, delayMs) => setTimeout(callback, delayMs),
      (handle) => clearTimeout(handle),
    ),
  };
}

/** Random numbers from the operating system. */
export function createNodeRandom(): Random {
  return {
    uint32: pooledNumbers((pool) => void randomFillSync(pool)),
    bytes: (length) => randomFillSync(new Uint8Array(length)),
  };
}

export const createNodeCryptography = (): Cryptography =>
  createWebCryptography(() => globalThis.crypto.subtle);

/** Returns Linux's id for the current start of the machine. Returns undefined on other systems. */
export function readBootId(): string | undefined {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    return undefined;
  }
}

export interface Crc32cOptions {
  /** Called when the native module cannot be used and a slower implementation replaces it. */
  readonly onFallback?: (to: 'wasm' | 'js', cause: unknown) => void;
  /** Loads the native module. Tests replace it. */
  readonly loadNative?: () => Crc32c;
}

/**
 * Calculates CRC-32C with the fastest implementation on this machine. The first 64 KiB are always checked in
 * JavaScript, so that the start of a broker does not wait for the native module. Loading the module takes 10 ms, in
 * which JavaScript checks ten megabytes.
 */
export function createNodeCrc32c(options: Crc32cOptions = {}): Crc32c {
  let bytesUntilChoice = CHOICE_AFTER_BYTES;
  let crc32c: Crc32c = (bytes, seed) => {
    bytesUntilChoice -= bytes.length;
    if (bytesUntilChoice >= 0) return crc32cJs(bytes, seed);
    crc32c = chooseCrc32c(options);
    return crc32c(bytes, seed);
  };
  return (bytes, seed) => crc32c(bytes, seed);
}

const CHOICE_AFTER_BYTES = 64 * 1024;

function chooseCrc32c({ loadNative = loadNativeCrc32c, onFallback }: Crc32cOptions): Crc32c {
  try {
    const native = loadNative();
    requireCheckValue(native);
    return native;
  } catch (cause) {
    // WebAssembly is missing if Node runs without a compiler (--jitless).
    const { WebAssembly } = globalThis as { readonly WebAssembly?: WebAssemblyLike<object> };
    const fallback = WebAssembly === undefined ? crc32cJs : createWasmCrc32c(WebAssembly);
    onFallback?.(fallback === crc32cJs ? 'js' : 'wasm', cause);
    return fallback;
  }
}

function loadNativeCrc32c(): Crc32c {
  return (createRequire(import.meta.url)('@node-rs/crc32') as { crc32c: Crc32c }).crc32c;
}

/**
 * Compares with the check value for "123456789" that follows from RFC 3720. With wrong checksums the broker would write
 * unreadable records.
 */
function requireCheckValue(crc32c: Crc32c): void {
  const digits = Uint8Array.from('123456789', (digit) => digit.charCodeAt(0));
  if (crc32c(digits.subarray(4), crc32c(digits.subarray(0, 4))) !== 0xe3069283)
    throw new Error('@node-rs/crc32 does not return the CRC-32C check value.');
}
