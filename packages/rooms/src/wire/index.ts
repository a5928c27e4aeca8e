export * from './frames.ts';
export * from './messages.ts';
export * from './records.ts';
export * from './references.ts';
