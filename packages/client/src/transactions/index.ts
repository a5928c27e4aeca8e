/**
 * Exports the client's classes for transactions. A transaction can write records to several partitions, and it can
 * commit the offsets of a consumer group. Either all of these changes take effect, or none does.
 */
export { Transaction } from './transaction.ts';
export { Transactions } from './transactions.ts';
export type { EachOptions } from './read-process-write.ts';
export type { TransactionsOptions } from './transactions.ts';
