/**
 * Exports `BrokerObserver`, the interface through which brokers report internal events to a simulation, and
 * `ObservedRules`, which checks those events.
 */
export type { BrokerObserver, Probe, ReplicaFacts } from '@odradek/ports';
export { ObservedRules } from './checkers/observed.ts';
