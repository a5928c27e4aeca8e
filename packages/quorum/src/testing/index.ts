/**
 * Exports a function for tests and simulations. The function checks whether a history of operations on the metadata
 * tree is linearizable. The metadata tree is the ZooKeeper-like tree that stores the cluster's metadata.
 */
export { anomalyIn, type Observation } from './linearizability.ts';
