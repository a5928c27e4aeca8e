/** The harness of rooms, for tests that also need packages which the simulator may not import. */
export { RoomsWorld } from '../rooms/rooms-world.ts';
export type { StoreOptions } from '../rooms/server-node.ts';
export { inMemory, type NewStorage } from '../rooms/virtual-store.ts';
export { SeededRandom } from '../seeded-random.ts';
export { clientIn, startClient } from '../workload/client-host.ts';
export { backUp, backUpTopic, whileStopped } from './backups.ts';
export { ClientPage, watched } from './client-page.ts';
export { add, boardApp, cards, startBoard } from './test-board.ts';
export { WirePage } from './wire-page.ts';
