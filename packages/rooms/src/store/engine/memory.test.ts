import { engineContract } from './contract.testing.ts';
import { createMemoryEngine } from './memory.ts';

engineContract('memory', () => {
  const engine = createMemoryEngine();
  return () => engine;
});
