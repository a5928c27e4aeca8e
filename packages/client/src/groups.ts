/**
 * Exports the partition assignors and `GroupCoordinator`, for programs that use them directly, for example to compare
 * assignors. Other programs do not need this module, because a `Consumer` selects its assignors by name.
 *
 * These exports are kept out of index.ts, because some bundlers include all exports of index.ts, even those that a
 * program does not use.
 */
export { rangeAssignor } from './consumer/assignors/range.ts';
export { roundRobinAssignor } from './consumer/assignors/round-robin.ts';
export { cooperativeStickyAssignor, stickyAssignor } from './consumer/assignors/sticky.ts';
export { GroupCoordinator } from './consumer/group-coordinator.ts';
