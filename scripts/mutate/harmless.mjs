// The mutants that survive with the default options of scripts/mutate.mjs, each with the reason why it does no harm.
// A name has the file, and a hash of the mutated code and of its replacement.

/** @type {Record<string, string>} */
export const HARMLESS = {
  'keep-hidden#55585dc7':
    'The catch block ends the function, so an empty one returns undefined, too.',
  'rechecks#e835f204':
    'A recheck of a user without a room gets an undefined `inRoom` in place of an undefined `room`, and JSON leaves out both.',
};
