export * from './plan.ts';
export * from './report.ts';
export * from './table.ts';
export * from './unhonoured.ts';
