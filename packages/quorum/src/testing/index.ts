/**
 * The cluster's metadata is stored in a ZooKeeper-like tree. This module exports a function with which tests and
 * simulations check that a history of operations on that tree is linearizable.
 */
export { anomalyIn, type Observation } from './linearizability.ts';
