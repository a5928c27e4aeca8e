/**
 * Compresses and decompresses zstd with WebAssembly, using zstd.wasm of the package @bokuweb/zstd-wasm 0.0.27. This
 * module does not use the package's JavaScript code, for two reasons. That code can only be initialised asynchronously.
 * It also trusts the decompressed size that a zstd frame declares, although this size may be false or too large.
 */
import { CompressionError } from '@odradek/ports';
import { corrupt, tooLarge } from './errors.ts';
import { zstdBound } from './zstd-frame.ts';

/** The parts of the global WebAssembly object that are used here. Node's types do not declare its values. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: object };
  readonly compile: (bytes: Uint8Array) => Promise<object>;
};

/** Node compiles synchronously. In a page this would block noticeably, so a page compiles in the background. */
export const compileZstdSync = (wasm: Uint8Array): object => new WebAssembly.Module(wasm);
export const compileZstd = (wasm: Uint8Array): Promise<object> => WebAssembly.compile(wasm);

/** The one-letter names come from the minified build of the package. */
interface Exports {
  /** memory */
  readonly f: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  /** static constructors */
  readonly g: () => void;
  /** ZSTD_isError(result) */
  readonly h: (result: number) => number;
  /** ZSTD_compressBound(length) */
  readonly i: (length: number) => number;
  /** ZSTD_createCCtx() */
  readonly j: () => number;
  /** ZSTD_compress_usingDict(context, to, toCapacity, from, fromLength, dictionary, dictionaryLength, level) */
  readonly l: (
    context: number,
    to: number,
    capacity: number,
    from: number,
    length: number,
    dictionary: number,
    dictionaryLength: number,
    level: number,
  ) => number;
  /** ZSTD_createDCtx() */
  readonly n: () => number;
  /** ZSTD_decompress_usingDict(context, to, toCapacity, from, fromLength, dictionary, dictionaryLength) */
  readonly q: (
    context: number,
    to: number,
    capacity: number,
    from: number,
    length: number,
    dictionary: number,
    dictionaryLength: number,
  ) => number;
  /** malloc(length) */
  readonly s: (length: number) => number;
  /** free(pointer) */
  readonly t: (pointer: number) => void;
}

const LEVEL = 3;
const PAGE_BYTES = 65536;
/** Memory grows at least by this much at a time, and not page by page. */
const GROWTH_MIN_BYTES = 1 << 20;
/**
 * An instance with more memory is not used again, because the memory of an instance can only grow. The next call
 * creates a new instance from the compiled module.
 */
const RETAINED_BYTES_MAX = 32 << 20;
/** ZSTD_error_dstSize_tooSmall. Functions return error codes as negative numbers. */
const TOO_SMALL = -70;
/**
 * If the size of the output is unknown, its buffer is first this many times as large as the input. If the output does
 * not fit, the buffer grows by the same factor.
 */
const GUESS_FACTOR = 8;

export class ZstdWasm {
  readonly #module: object;
  #instance: Instance | undefined;

  constructor(module: object) {
    this.#module = module;
  }

  compress(bytes: Uint8Array): Uint8Array {
    return this.#use((instance) => instance.compress(bytes));
  }

  decompress(bytes: Uint8Array, limitBytes: number): Uint8Array {
    const { bytesMax, isExact } = zstdBound(bytes);
    if (isExact && bytesMax > limitBytes) throw tooLarge(limitBytes);
    const capacityMax = Math.min(bytesMax, limitBytes);
    return this.#use((instance) => {
      let capacity = isExact
        ? capacityMax
        : Math.min(capacityMax, Math.max(PAGE_BYTES, GUESS_FACTOR * bytes.length));
      for (;;) {
        const output = instance.decompress(bytes, capacity);
        if (typeof output !== 'number') return output;
        if (output !== TOO_SMALL) return corrupt(`not valid zstd (${output})`);
        if (capacity === capacityMax)
          return bytesMax > limitBytes
            ? tooLarge(limitBytes)
            : corrupt('a zstd frame is longer than its declared size');
        capacity = Math.min(capacityMax, capacity * GUESS_FACTOR);
      }
    });
  }

  /**
   * Runs `work` with an instance. After a returned error the instance can be used again. A thrown error may have
   * interrupted the WebAssembly code, so the instance is discarded.
   */
  #use(work: (instance: Instance) => Uint8Array | CompressionError): Uint8Array {
    const instance = (this.#instance ??= new Instance(this.#module));
    this.#instance = undefined;
    const output = work(instance);
    if (instance.memoryBytes <= RETAINED_BYTES_MAX) this.#instance = instance;
    if (output instanceof CompressionError) throw output;
    return output;
  }
}

class Instance {
  readonly #exports: Exports;
  #compressor = 0;
  #decompressor = 0;

  constructor(module: object) {
    const stop = () => {
      throw new Error('zstd has aborted');
    };
    const imports = {
      a: stop, // proc_exit
      b: () => {}, // keepalive
      c: stop, // abort
      d: () => 0, // setitimer
      e: (bytes: number) => this.#growTo(bytes >>> 0),
    };
    this.#exports = new WebAssembly.Instance(module, { a: imports }).exports as Exports;
    this.#exports.g();
  }

  get memoryBytes(): number {
    return this.#exports.f.buffer.byteLength;
  }

  compress(bytes: Uint8Array): Uint8Array {
    const zstd = this.#exports;
    this.#compressor ||= this.#allocated(zstd.j());
    const capacity = zstd.i(bytes.length);
    return this.#withBuffers(bytes, capacity, (from, to) => {
      const size = zstd.l(this.#compressor, to, capacity, from, bytes.length, 0, 0, LEVEL);
      if (zstd.h(size)) throw new Error(`zstd cannot compress (${size})`);
      return this.#copy(to, size);
    });
  }

  /** Returns the output or zstd's error code: TOO_SMALL if the output does not fit in `capacity`. */
  decompress(bytes: Uint8Array, capacity: number): Uint8Array | number {
    const zstd = this.#exports;
    this.#decompressor ||= this.#allocated(zstd.n());
    return this.#withBuffers(bytes, capacity, (from, to) => {
      const size = zstd.q(this.#decompressor, to, capacity, from, bytes.length, 0, 0);
      return zstd.h(size) ? size : this.#copy(to, size);
    });
  }

  #withBuffers<Result>(
    bytes: Uint8Array,
    capacity: number,
    work: (from: number, to: number) => Result,
  ): Result {
    const zstd = this.#exports;
    const from = this.#allocated(zstd.s(bytes.length || 1));
    const to = this.#allocated(zstd.s(capacity || 1));
    new Uint8Array(zstd.f.buffer).set(bytes, from);
    const result = work(from, to);
    zstd.t(to);
    zstd.t(from);
    return result;
  }

  #copy(at: number, length: number): Uint8Array {
    return new Uint8Array(this.#exports.f.buffer).slice(at, at + length);
  }

  #allocated(pointer: number): number {
    if (pointer === 0) throw new CompressionError('tooLarge', 'zstd cannot allocate memory');
    return pointer;
  }

  #growTo(bytes: number): number {
    const memory = this.#exports.f;
    const wanted = Math.max(bytes - memory.buffer.byteLength, GROWTH_MIN_BYTES);
    try {
      memory.grow(Math.ceil(wanted / PAGE_BYTES));
      return 1;
    } catch {
      return 0;
    }
  }
}
