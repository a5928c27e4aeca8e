// The changes that a device makes to the tables of its files, as calls of a transaction. file-tables.test.ts repeats them.
const packed = (value) =>
  value instanceof Uint8Array ? { $bytes: Buffer.from(value).toString('base64') } : value;

function recorded(storage, calls) {
  const recorderOf =
    (transaction, method) =>
    (...values) => {
      calls.push([method, ...values.map(packed)]);
      transaction[method](...values);
    };
  const recording = (transaction) => ({
    ...transaction,
    put: recorderOf(transaction, 'put'),
    delete: recorderOf(transaction, 'delete'),
    clear: recorderOf(transaction, 'clear'),
  });
  return { transact: (mode, work) => storage.transact(mode, (it) => work(recording(it))) };
}

export async function makeFileReserve(writeProgram) {
  const { MemoryStorage, Reserve } = await import(
    await writeProgram(`
      export { MemoryStorage } from './packages/rooms/src/client/storage/memory-storage.ts';
      export { Reserve } from './packages/rooms/src/client/files/reserve.ts';
    `)
  );
  const calls = [];
  // Zeros keep the stored file small.
  const random = { bytes: (length) => new Uint8Array(length) };
  await new Reserve({ storage: recorded(new MemoryStorage(), calls), random }).check(1);
  return { calls };
}

export async function makeFileOrphans(writeProgram) {
  const { SmallStorage, TestServer, openDevice } = await import(
    await writeProgram("export * from './test/rooms/devices/virtual-files.ts';")
  );
  const calls = [];
  const server = new TestServer();
  const ann = openDevice(server, 'ann', recorded(new SmallStorage(), calls));
  const discarded = await ann.attach(1);
  await ann.files.discard(discarded);
  const orphan = await ann.attach(10);
  server.onChunk = () => {
    server.statuses.delete(orphan.key);
    throw new Error('cut');
  };
  server.expect(orphan);
  await server.pass(30);
  return { calls, discarded, orphan };
}

export async function makeWithheldFile(writeProgram) {
  const { SmallStorage, TestServer, openDevice } = await import(
    await writeProgram("export * from './test/rooms/devices/virtual-files.ts';")
  );
  const calls = [];
  const server = new TestServer();
  const ann = openDevice(server, 'ann', recorded(new SmallStorage(), calls));
  const file = await ann.attach(10);
  server.expect(file);
  await server.pass(2);
  server.statuses.delete(file.key);
  ann.reconnect();
  await server.pass(2);
  return { calls, file };
}

/** A draft from before a takeover, and one from after it. */
export async function makeTakeover(writeProgram) {
  const { SmallStorage, TestServer, openDevice, prepareTakeover } = await import(
    await writeProgram(`
      export * from './test/rooms/devices/virtual-files.ts';
      export { prepareTakeover } from './packages/rooms/src/client/storage/takeovers.ts';
    `)
  );
  const calls = [];
  const outbox = { calls: [] };
  const ann = openDevice(new TestServer(), 'ann', recorded(new SmallStorage(), calls));
  ann.setOnline(false);
  const earlier = await ann.attach(10);
  await recorded(ann.outbox, outbox.calls).transact('strict', async (it) =>
    (await prepareTakeover(it))(),
  );
  const later = await ann.attach(20);
  return { calls, outbox, earlier, later };
}

/** Two drafts from a borrowed url. A write that was refused for that url refers to the second. */
export async function makeBorrowedDrafts(writeProgram) {
  const { SmallStorage, TestServer, openDevice, noteRefused } = await import(
    await writeProgram(`
      export * from './test/rooms/devices/virtual-files.ts';
      export { noteRefused } from './packages/rooms/src/client/storage/takeovers.ts';
    `)
  );
  const calls = [];
  const outbox = { calls: [] };
  const storage = recorded(new SmallStorage(), calls);
  const ann = openDevice(new TestServer(), 'ann', storage, 'ws://app.test/bus?shop=b');
  const change = (work) => recorded(ann.outbox, outbox.calls).transact('strict', work);
  ann.setOnline(false);
  await change(async (it) => it.put('app', 0, { addresses: ['ws://app.test/bus'] }));
  const alone = await ann.attach(10);
  const written = await ann.attach(20);
  await change((it) => noteRefused(it, [{ body: Buffer.from(JSON.stringify(written.ref)) }]));
  return { calls, outbox, alone, written };
}
