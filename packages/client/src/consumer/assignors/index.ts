/**
 * The module `odradek/assignors`: the assignors of the classic group protocol, for programs that call them or build on
 * them. A consumer selects them by name, and does not need this module.
 */
export type { Assignment, Assignor, Member, ToldPast } from './assignor.ts';
export { rangeAssignor } from './range.ts';
export { roundRobinAssignor } from './round-robin.ts';
export { cooperativeStickyAssignor, stickyAssignor } from './sticky.ts';
