/**
 * Exports the assignors and the client's `GroupCoordinator`. This module is for programs that compare assignors, or
 * that use these exports in their own code. Other programs do not need the module, because a `Consumer` selects its
 * assignors by name.
 *
 * The file index.ts does not export these classes and functions, because some bundlers add all exports of index.ts to
 * every program.
 */
export { rangeAssignor } from './consumer/assignors/range.ts';
export { roundRobinAssignor } from './consumer/assignors/round-robin.ts';
export { cooperativeStickyAssignor, stickyAssignor } from './consumer/assignors/sticky.ts';
export { GroupCoordinator } from './consumer/group-coordinator.ts';
