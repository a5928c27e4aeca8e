// Runs in front of both pages. It renders their rows, and notes when they have come. `newestId` is set before.

// With only a loopback interface, Chromium says that it is offline.
Object.defineProperty(Navigator.prototype, 'onLine', { get: () => true });

window.seenAt = {};
window.show = (issues) => {
  const lineOf = ({ id, votes, title }) =>
    Object.assign(document.createElement('p'), { textContent: `${id} ${votes} ${title}` });
  document.body.replaceChildren(...issues.map(lineOf));
  if (issues.length === 50 && issues.every(({ id }, at) => id === window.newestId - 5 * at))
    window.shownMs ??= performance.now();
  for (const { id, votes } of issues) window.seenAt[`${id} ${votes}`] ??= Date.now();
};

let [writing, wroteMs] = [0, 0];
window.isStored = () => writing === 0 && performance.now() - wroteMs > 1000;
IDBDatabase.prototype.transaction = new Proxy(IDBDatabase.prototype.transaction, {
  apply(...call) {
    const transaction = Reflect.apply(...call);
    if (transaction.mode !== 'readwrite') return transaction;
    writing++;
    for (const type of ['complete', 'abort'])
      transaction.addEventListener(
        type,
        () => ([writing, wroteMs] = [writing - 1, performance.now()]),
      );
    return transaction;
  },
});
