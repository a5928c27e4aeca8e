/**
 * Loads the compression codecs when a web page reads or writes its first compressed batch. Pages that use no
 * compression never load the codecs.
 */
import { CompressionError } from '@odradek/ports';
import type { Compression, CompressionName } from '@odradek/ports';

export function createLazyCompression(zstdWasm: string | URL | undefined): Compression {
  let codecs: Compression | undefined;
  let hasZstd = false;
  const loaded = (codec: CompressionName): Compression => {
    if (codecs !== undefined && (codec !== 'zstd' || hasZstd)) return codecs;
    // A broker compacts its logs without `prepare`. It tries again later, when the codec is there.
    void compression.prepare!(codec).catch(() => {});
    throw new CompressionError('unsupported', `${codec} is not loaded: await prepare('${codec}')`);
  };
  const compression: Compression = {
    async prepare(codec) {
      if (codecs === undefined) {
        const { createPortableCompression } = await import('@odradek/compression/portable').catch(
          (cause: unknown) => {
            throw new CompressionError(
              'unsupported',
              `the codec ${codec} cannot be loaded: check the network`,
              { cause },
            );
          },
        );
        codecs ??= createPortableCompression(zstdWasm === undefined ? {} : { zstdWasm });
      }
      await codecs.prepare?.(codec);
      hasZstd ||= codec === 'zstd';
    },
    compress: (codec, bytes) => loaded(codec).compress(codec, bytes),
    decompress: (codec, bytes, limitBytes) => loaded(codec).decompress(codec, bytes, limitBytes),
  };
  return compression;
}
