export { childOf, type ChildRow } from './child-of.ts';
export { defineApp, isApp } from './define-app.ts';
export type { Limits, LimitOptions, Rates } from './limits.ts';
export { refuse } from './rules.ts';
export type {
  ChangeHandler,
  HandledChange,
  HandledErasure,
  HandledWrite,
  Handler,
  HandlerContext,
} from './handler-api.ts';
export type * from './rules.ts';
export { isEventTable, storingTopicOf, tableOf, topicOrTable } from './tables.ts';
