export { createMemoryEngine } from './engine/memory.ts';
export * from './engine/port.ts';
export { openStores, type Stores, type StoresOptions } from './open-stores.ts';
