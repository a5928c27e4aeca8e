export * from './core.ts';
export * from './acl-codes.ts';
export * from './api-key.ts';
export * from './errors.ts';
export * from './request-header.ts';
export * from './all-apis.ts';
export * from './apis/index.ts';
export { defaultOf } from './schema/defaults.ts';
export * from './compatibility.ts';
