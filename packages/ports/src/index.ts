/**
 * Exports the interfaces through which Odradek's other packages use the platform they run on (Node or a browser), for
 * example its clock, storage and network.
 */
export type * from './async-context.ts';
export * from './async-dispose.ts';
export * from './async-iterator.ts';
export * from './backoff.ts';
export type * from './blob-store.ts';
export * from './buffer-pool.ts';
export * from './checksum.ts';
export * from './clock.ts';
export * from './compression.ts';
/**
 * Exports only the types. The functions are exported by `@odradek/ports/cryptography`, so that a page loads them only
 * when it first authenticates.
 */
export type * from './cryptography.ts';
export * from './listeners.ts';
export type * from './local-broker.ts';
export * from './logger.ts';
export * from './long-timers.ts';
export * from './pooled-numbers.ts';
export * from './probe.ts';
export * from './random.ts';
export type * from './room-inspector.ts';
export * from './full-volume-retry.ts';
export * from './shared-states.ts';
export * from './token-verifier.ts';
export * from './transport.ts';
export * from './volume.ts';
export * from './work-slices.ts';
