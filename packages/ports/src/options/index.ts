export { checkNames, checkNoOptions, checkOptions, rejectBadOptions } from './check.ts';
export { nearest } from './near-miss.ts';
export { type AnyTable, type OptionTable, pickOptions } from './table.ts';
