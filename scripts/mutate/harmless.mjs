// The mutants that survive with the default options of scripts/mutate.mjs, each with the reason why it does no harm.
// A name has the file, and a hash of the mutated code and of its replacement.

/** @type {Record<string, string>} */
export const HARMLESS = {};
