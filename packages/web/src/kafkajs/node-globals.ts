/**
 * Provides replacements for Node's globals `Buffer` and `process`, which KafkaJS needs and a web page lacks. They are
 * injected into KafkaJS's code at build time (esbuild's `inject` option), so the page itself gets no new globals.
 */
export { PageBuffer as Buffer } from './buffer.ts';

export const process = {
  env: {},
  /** Returns the seconds and nanoseconds since `from`. */
  hrtime(from: readonly [number, number] = [0, 0]): [number, number] {
    const nowMs = performance.now();
    const seconds = Math.floor(nowMs / 1000);
    const nanoseconds = Math.floor((nowMs % 1000) * 1e6) - from[1];
    return nanoseconds < 0
      ? [seconds - from[0] - 1, nanoseconds + 1e9]
      : [seconds - from[0], nanoseconds];
  },
};
