/**
 * Exports the client's classes for transactions. A transaction writes records to several partitions and commits offsets
 * of a consumer group. All of this takes effect together, or not at all.
 */
export { Transaction } from './transaction.ts';
export { Transactions } from './transactions.ts';
export type { EachOptions } from './read-process-write.ts';
export type { TransactionsOptions } from './transactions.ts';
