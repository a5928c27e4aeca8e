// The app of a bank, for any version of `odradek/rooms`. Each branch is a room, whose accounts begin at zero.
export function bankOf({ defineApp, mutation, refuse, topic }) {
  const accounts = topic('accounts', { keep: 'latest', partitions: 12 });
  const transfer = mutation('transfer', {
    topic: accounts,
    args: 'json',
    // A transfer that is doubled or out of order is refused, or shows in the balances.
    async run(tx, { number, from, to, amount }) {
      const add = async (key, more) => tx.set(key, { sum: ((await tx.get(key))?.sum ?? 0) + more });
      const last = (await tx.get(tx.user.id))?.sum ?? 0;
      if (tx.isServer && number > last + 1) return refuse(`${number} has come after ${last}`);
      await add(tx.user.id, 1);
      await add(from, -amount);
      await add(to, amount);
      return undefined;
    },
  });
  const app = defineApp({
    topics: [accounts],
    authenticate(request) {
      const id = request.headers.get('cookie');
      return id ? { id } : undefined;
    },
    rooms: { 'branch/:id': { read: () => true, mutations: [transfer] } },
  });
  return { app, accounts, transfer };
}
