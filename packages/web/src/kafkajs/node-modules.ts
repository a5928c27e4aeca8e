/**
 * The parts of Node's modules that KafkaJS 2.2.4 uses. When KafkaJS is bundled for a web page, this file replaces
 * `events`, `util`, `zlib`, `crypto`, `net` and `tls`.
 */
import { PageBuffer } from './buffer.ts';

type Listener = (...values: unknown[]) => void;

export class EventEmitter {
  readonly #listeners = new Map<string | symbol, Listener[]>();

  on(event: string | symbol, listener: Listener): this {
    this.#listeners.set(event, [...(this.#listeners.get(event) ?? []), listener]);
    return this;
  }

  addListener(event: string | symbol, listener: Listener): this {
    return this.on(event, listener);
  }

  once(event: string | symbol, listener: Listener): this {
    const once: Listener = (...values) => {
      this.off(event, once);
      listener.apply(this, values);
    };
    return this.on(event, once);
  }

  off(event: string | symbol, listener: Listener): this {
    const listeners = this.#listeners.get(event) ?? [];
    const at = listeners.lastIndexOf(listener);
    if (at >= 0)
      this.#listeners.set(
        event,
        listeners.filter((_, index) => index !== at),
      );
    return this;
  }

  removeListener(event: string | symbol, listener: Listener): this {
    return this.off(event, listener);
  }

  removeAllListeners(event?: string | symbol): this {
    if (event === undefined) this.#listeners.clear();
    else this.#listeners.delete(event);
    return this;
  }

  listenerCount(event: string | symbol): number {
    return this.#listeners.get(event)?.length ?? 0;
  }

  emit(event: string | symbol, ...values: unknown[]): boolean {
    const listeners = this.#listeners.get(event) ?? [];
    for (const listener of listeners) listener.apply(this, values);
    return listeners.length > 0;
  }
}

type Callback = (error: unknown, value?: unknown) => void;

export const promisify =
  (work: (...values: unknown[]) => void) =>
  (...values: unknown[]): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const settle: Callback = (error, value) => (error == null ? resolve(value) : reject(error));
      work(...values, settle);
    });

/** Replaces `%s`, `%d` and `%j` in order. */
export function format(text: string, ...values: unknown[]): string {
  return text.replace(/%[sdj]/g, () => String(values.shift()));
}

export function gzip(bytes: Uint8Array, settle: Callback): void {
  through(new CompressionStream('gzip'), bytes, settle);
}

export function unzip(bytes: Uint8Array, settle: Callback): void {
  through(new DecompressionStream('gzip'), bytes, settle);
}

/** The only function of `crypto` here. KafkaJS uses others only for SASL with SCRAM, which therefore does not work. */
export const randomBytes = (size: number): PageBuffer =>
  crypto.getRandomValues(PageBuffer.alloc(size) as PageBuffer & Uint8Array<ArrayBuffer>);

/** A stub for `net` and `tls`. KafkaJS uses these modules only if the application passes no `socketFactory`. */
export const connect = (): never => {
  throw new Error(
    'a page cannot open TCP connections: pass webSocketSocketFactory() to KafkaJS as socketFactory',
  );
};

export const isIP = (): number => 0;

function through(
  stream: CompressionStream | DecompressionStream,
  bytes: Uint8Array,
  settle: Callback,
): void {
  const whole = new Response(
    new Blob([bytes as Uint8Array<ArrayBuffer>]).stream().pipeThrough(stream),
  ).arrayBuffer();
  whole.then((buffer) => settle(null, PageBuffer.from(buffer)), settle);
}
