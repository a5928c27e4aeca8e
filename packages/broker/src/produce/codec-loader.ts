/**
 * Loads the code of a compression codec when a produce request first needs it. The partition log checks batches
 * synchronously, so it cannot wait for a codec to load. Instead, the produce request waits here until the codecs of its
 * batches and of its topics (`compression.type`) are loaded.
 */
import type { Compression, CompressionName } from '@odradek/ports';
import { BatchView, type Decompress } from '@odradek/protocol';
import { withCopiedRecords, type Batches } from './produced-batches.ts';

/** The lowest bits of this byte of a batch contain the codec; 0 without compression. */
const CODEC_AT = 22;
const CODEC_MASK = 7;

export class CodecLoader {
  readonly #compression: Compression;
  readonly #loaded = new Set<CompressionName>();
  /**
   * Maps a connection to the promise for which its newest request waits. Requests from other brokers use the key
   * `undefined`.
   */
  readonly #lastWaits = new Map<number | undefined, Promise<unknown>>();

  constructor(compression: Compression) {
    this.#compression = compression;
  }

  /**
   * Calls `append` when the request's codecs are loaded. That is normally at once. While a request waits, later
   * requests of the same connection wait behind it, even if they need no codec. This keeps their batches in order.
   */
  whenLoaded<Request extends Batches, Answer>(
    request: Request,
    connection: number | undefined,
    topicCodecs: Iterable<CompressionName>,
    append: (request: Request) => Answer | Promise<Answer>,
  ): Answer | Promise<Answer> {
    const earlier = this.#lastWaits.get(connection);
    const loading = this.#load(request, topicCodecs);
    if (earlier === undefined && loading === undefined) return append(request);
    const copy = withCopiedRecords(request);
    const wait = Promise.all([earlier, loading]);
    this.#lastWaits.set(connection, wait);
    return wait.then(() => {
      if (this.#lastWaits.get(connection) === wait) this.#lastWaits.delete(connection);
      return append(copy);
    });
  }

  /** Loads the codec of a stored batch. Rejects if that fails. */
  async decompressorOf({ compression: codec }: BatchView): Promise<Decompress> {
    if (codec !== undefined) await this.#compression.prepare?.(codec);
    return (...args) => this.#compression.decompress(...args);
  }

  /**
   * Undefined if all codecs are ready. Never rejects: if a codec cannot be loaded, the log refuses its batches with the
   * reason.
   */
  #load(request: Batches, topicCodecs: Iterable<CompressionName>): Promise<unknown> | undefined {
    const { prepare } = this.#compression;
    if (prepare === undefined) return undefined;
    const needed = new Set([...codecsOf(request), ...topicCodecs]);
    const missing = [...needed].filter((codec) => !this.#loaded.has(codec));
    if (missing.length === 0) return undefined;
    return Promise.all(
      missing.map((codec) =>
        prepare.call(this.#compression, codec).then(
          () => void this.#loaded.add(codec),
          () => {},
        ),
      ),
    );
  }
}

function codecsOf({ topicData }: Batches): ReadonlySet<CompressionName> {
  const codecs = new Set<CompressionName>();
  for (const { partitionData } of topicData)
    for (const { records } of partitionData) {
      if (records === null || (records[CODEC_AT]! & CODEC_MASK) === 0) continue;
      try {
        codecs.add(new BatchView(records, 0).compression!);
      } catch {
        // The log refuses an unknown codec.
      }
    }
  return codecs;
}
