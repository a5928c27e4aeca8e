/**
 * Declares the module `odradek:worker-program`, which provides the code of the broker's web worker as a string. The
 * module is generated when the package `odradek` is built (scripts/package/page.mjs).
 */
declare module 'odradek:worker-program' {
  export const loadProgram: () => Promise<string>;
}
