// Takes records out of the log in each way that there is. `server` is a broker, or the `odradek` of an object.
export async function removeRecords(server, isAgain) {
  await server.room(isAgain ? 'deleted' : 'deleted-early').delete();
  await server.eraseAuthor(isAgain ? 'eve' : 'bob', { rows: { tasks: () => 'erase' } });
  const bus = await server.connect();
  if (isAgain) {
    const lags = { 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '1' };
    await bus.admin.alterConfig({ topic: 'tasks' }, lags);
    await server.room('other').publish('tasks', { key: 'next segment', value: {} });
  } else await bus.admin.deleteRecords([{ topic: 'notes', partition: 0, offset: -1 }]);
  await bus.close();
}
