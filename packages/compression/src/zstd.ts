/** Compresses and decompresses data with zstd. Uses the runtime's zlib if that has zstd, and WebAssembly otherwise. */
import { CompressionError } from '@odradek/ports';
import { corrupt, tooLarge } from './errors.ts';
import { asUint8Array } from './gzip.ts';
import { ZstdWasm, compileZstdSync } from './zstd-wasm.ts';
import { zstdFrames } from './zstd-frame.ts';

export interface Zstd {
  compress(bytes: Uint8Array): Uint8Array;
  decompress(bytes: Uint8Array, limitBytes: number): Uint8Array;
}

/** Node has these functions. Runtimes that imitate it may lack them. */
export interface ZlibWithZstd {
  gzipSync: unknown;
  zstdCompressSync?: (bytes: Uint8Array) => Buffer;
  zstdDecompressSync?: (bytes: Uint8Array, options: { maxOutputLength: number }) => Buffer;
}

export function nativeZstd({
  zstdCompressSync,
  zstdDecompressSync,
}: ZlibWithZstd): Zstd | undefined {
  if (zstdCompressSync === undefined || zstdDecompressSync === undefined) return undefined;
  return {
    compress: (bytes) => asUint8Array(zstdCompressSync(bytes)),
    decompress(bytes, limitBytes) {
      // Node decompresses only the first frame, and it does not report a truncated one. `zstdFrames` finds all frames
      // and checks that they are complete.
      const outputs: Buffer[] = [];
      let leftBytes = limitBytes;
      for (const frame of zstdFrames(bytes)) {
        if (frame.isExact && frame.bytesMax > leftBytes) throw tooLarge(limitBytes);
        const output = decompressFrame(
          bytes.subarray(frame.start, frame.end),
          leftBytes,
          limitBytes,
        );
        if (frame.isExact && output.length !== frame.bytesMax)
          throw corrupt('a zstd frame does not have its declared size');
        outputs.push(output);
        leftBytes -= output.length;
      }
      return asUint8Array(outputs.length === 1 ? outputs[0]! : Buffer.concat(outputs));
    },
  };

  function decompressFrame(bytes: Uint8Array, leftBytes: number, limitBytes: number): Buffer {
    let output: Buffer;
    try {
      output = zstdDecompressSync!(bytes, { maxOutputLength: Math.max(1, leftBytes) });
    } catch (error) {
      throw (error as { code?: unknown }).code === 'ERR_BUFFER_TOO_LARGE'
        ? tooLarge(limitBytes)
        : corrupt('not valid zstd', error);
    }
    if (output.length > leftBytes) throw tooLarge(limitBytes);
    return output;
  }
}

/**
 * Loads zstd.wasm from the folder of this module, where a bundler has to put it, or else from `dist/common` of the
 * package @bokuweb/zstd-wasm. The package `odradek` has the file in Brotli's encoding, as zstd.wasm.br.
 */
export function wasmZstd(): Zstd {
  const { existsSync, readFileSync } = process.getBuiltinModule('node:fs');
  const { createRequire } = process.getBuiltinModule('node:module');
  const nextToModule = new URL('./zstd.wasm', import.meta.url);
  const packed = new URL(`${nextToModule.href}.br`);
  try {
    if (existsSync(packed)) {
      const { brotliDecompressSync } = process.getBuiltinModule('node:zlib');
      return new ZstdWasm(compileZstdSync(brotliDecompressSync(readFileSync(packed))));
    }
    const url = existsSync(nextToModule)
      ? nextToModule
      : new URL(
          './zstd.wasm',
          pathToFileURL(createRequire(import.meta.url).resolve('@bokuweb/zstd-wasm')),
        );
    return new ZstdWasm(compileZstdSync(readFileSync(url)));
  } catch (cause) {
    throw new CompressionError(
      'unsupported',
      `zstd needs a runtime whose node:zlib has it, or the file zstd.wasm of @bokuweb/zstd-wasm next to ${import.meta.url}`,
      { cause },
    );
  }
}

function pathToFileURL(path: string): URL {
  return process.getBuiltinModule('node:url').pathToFileURL(path);
}
