/**
 * Provides Kafka's four compression codecs in browsers. The codecs must be synchronous, which rules out the browser's
 * own compression streams. Instead, gzip comes from the library fflate, snappy and LZ4 are implemented in this package,
 * and zstd is a WebAssembly module that must be loaded first with `await prepare('zstd')`.
 */
import { zstdWasm } from '#zstd-source';
import { CompressionError } from '@odradek/ports';
import type { Compression, CompressionName } from '@odradek/ports';
import { fflateGzip, fflateGunzip } from './gzip-fflate.ts';
import { lz4FrameCompress, lz4FrameDecompress } from './lz4-frame.ts';
import { MatchTable } from './matches.ts';
import { snappyAnyDecompress, snappyBareCompress } from './snappy.ts';
import { ZstdWasm, compileZstd } from './zstd-wasm.ts';

export interface PortableCompressionOptions {
  /**
   * The URL of zstd.wasm of @bokuweb/zstd-wasm, or its bytes. Default: the file `zstd.wasm` next to this module. A
   * bundler has to put it there.
   */
  readonly zstdWasm?: string | URL | Uint8Array;
}

export interface PortableCompression extends Compression {
  /** Loads the codec. Only zstd needs this: await it before you compress or decompress with zstd. */
  prepare(codec: CompressionName): Promise<void>;
}

export function createPortableCompression(
  options: PortableCompressionOptions = {},
): PortableCompression {
  let table: MatchTable | undefined;
  let zstd: ZstdWasm | undefined;
  let loading: Promise<void> | undefined;
  const matches = () => (table ??= new MatchTable());
  const readyZstd = (): ZstdWasm => {
    if (zstd !== undefined) return zstd;
    throw new CompressionError('unsupported', "zstd is not loaded: await prepare('zstd')");
  };
  const loadZstd = async (): Promise<void> => {
    let source = options.zstdWasm;
    try {
      source = source ?? (await zstdWasm());
      zstd = new ZstdWasm(await compileZstd(await loadBytes(source)));
    } catch (cause) {
      // The next call of `prepare` tries again, because the page may have been offline.
      loading = undefined;
      throw new CompressionError(
        'unsupported',
        `zstd needs zstd.wasm of @bokuweb/zstd-wasm, which cannot be loaded from ${source instanceof URL || typeof source === 'string' ? String(source) : 'the program'}`,
        { cause },
      );
    }
  };

  return {
    prepare: (codec) => (codec === 'zstd' ? (loading ??= loadZstd()) : Promise.resolve()),
    compress(codec, bytes) {
      switch (codec) {
        case 'gzip':
          return fflateGzip(bytes);
        case 'snappy':
          return snappyBareCompress(bytes, matches());
        case 'lz4':
          return lz4FrameCompress(bytes, matches());
        case 'zstd':
          return readyZstd().compress(bytes);
      }
    },
    decompress(codec, bytes, limitBytes) {
      switch (codec) {
        case 'gzip':
          return fflateGunzip(bytes, limitBytes);
        case 'snappy':
          return snappyAnyDecompress(bytes, limitBytes);
        case 'lz4':
          return lz4FrameDecompress(bytes, limitBytes);
        case 'zstd':
          return readyZstd().decompress(bytes, limitBytes);
      }
    },
  };
}

async function loadBytes(source: string | URL | Uint8Array): Promise<Uint8Array> {
  if (source instanceof Uint8Array) return source;
  const response = await fetch(source);
  if (!response.ok) throw new Error(`${response.status} ${response.statusText}`);
  return new Uint8Array(await response.arrayBuffer());
}
