/**
 * Declares the module `odradek:worker-program`, which provides the code of the broker's web worker. The module is
 * generated when the package `odradek` is built (scripts/package/page.mjs).
 */
declare module 'odradek:worker-program' {
  export const program: {
    readonly build: string;
    readonly pieces: readonly (readonly (() => Promise<{
      readonly default: readonly [string, string];
    }>)[])[];
    readonly firstLines: readonly number[];
    readonly name: string;
  };
  /** The first lines of a worker's program (pieces/prelude.worker.ts). */
  export const prelude: string;
  /** The last line of a worker's program, which starts this kind of worker. */
  export const starts: Readonly<Record<'tab' | 'broker', string>>;
  /** The pieces that a broker needs to open its data. */
  export const piecesOfStorage: Readonly<Record<'opfs' | 'indexeddb', readonly number[]>>;
}

/** The program of cluster-tab.worker.ts (scripts/package/cluster-program.mjs). */
declare module 'odradek:cluster-program' {
  const program: { readonly name: string; readonly text: string };
  export default program;
}
