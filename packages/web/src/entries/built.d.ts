/**
 * Declares the module `odradek:worker-program`, which provides the worker's program as a string. The module is
 * generated when the package `odradek` is built (scripts/package/page.mjs).
 */
declare module 'odradek:worker-program' {
  export const loadProgram: () => Promise<string>;
}
