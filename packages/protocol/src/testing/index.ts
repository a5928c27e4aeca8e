/** Creates random requests and responses from the message schemas. The tests of all packages can use this module. */
export * from '../all-apis.ts';
export * from './arbitrary.ts';
export * from './fuzz.ts';
export * from './seeded.ts';
/** @deprecated Use Randomness. */
export type { Randomness as Chance } from './seeded.ts';
