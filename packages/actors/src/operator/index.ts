/** For tools that look at durable actors without having their machines. */
export { Census, type Combination, type Listed } from './census.ts';
export { KindOperator, type FailedStep, type Failures } from './kind-operator.ts';
export { listKinds } from './kinds.ts';
export { listActors, retryActors, type ListedActor } from './listing.ts';
