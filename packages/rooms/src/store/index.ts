export { createMemoryEngine } from './engine/memory.ts';
export * from './engine/port.ts';
