import { volumeContract } from '@odradek/ports/testing';
import { Machine, journalingAll } from './machine.testing.ts';

for (const mayLag of [false, true])
  volumeContract(`a MemoryDisk with a journal${mayLag ? ' and files that lag' : ''}`, () => {
    const machine = new Machine(20);
    if (!mayLag) machine.journal.allocationBytes = 0;
    return {
      async open() {
        const volume = await machine.start({ lapBytes: 2_048 });
        await volume.replace('boot', new Uint8Array(0));
        // The tests expect no other files.
        machine.disk.files.delete('boot');
        return journalingAll(volume);
      },
      crash: async () => machine.disk.crash(),
      // What the journal has made durable does not depend on these operations. journal.test.ts lets them fail.
      failNext: (operation, kind) =>
        operation === 'append' && !mayLag && machine.disk.failNext(operation, kind),
      dispose: async () => {},
    };
  });
