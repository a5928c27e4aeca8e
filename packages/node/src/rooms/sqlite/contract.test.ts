import { engineContract } from '@odradek/rooms/testing/engine';
import { openIn, temporaryFolder } from './folder.testing.ts';

engineContract('SQLite', () => {
  const directory = temporaryFolder();
  return () => openIn(directory);
});
