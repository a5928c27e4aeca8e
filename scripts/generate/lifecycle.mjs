/**
 * Prepares the state machines of the client for statechart.mjs, which draws diagrams of XState machines. The client
 * describes its state machines as tables (packages/client/src/machines/lifecycle.ts). `machineOf` converts such a table to the
 * structure of an XState machine.
 */
export function machineOf({ id, initial, states }) {
  const root = nodeOf(id, {}, []);
  const rows = Object.entries(states);
  const nodes = new Map(rows.map(([name, row]) => [name, nodeOf(name, row, [name], root)]));
  root.machine = { root };
  root.states = Object.fromEntries(nodes);
  root.initial = { target: [nodes.get(initial)] };

  const open = rows.filter(([, { on }]) => on !== undefined);
  /**
   * Whether the event has the same effect in all states except the final ones. The diagram then shows the event only
   * once.
   */
  const holdsEverywhere = (event, target) => open.every(([, { on }]) => on[event] === target);
  for (const [name, { on }] of open) {
    for (const [event, target] of Object.entries(on)) {
      if (target === 'ignored') continue;
      const from = holdsEverywhere(event, target) ? root : nodes.get(name);
      from.transitions.set(event, [{ eventType: event, target: [nodes.get(target)], actions: [] }]);
    }
  }
  return { root };
}

const nodeOf = (key, { type = 'atomic', entry, exit, tags = [] }, path, parent) => ({
  key,
  type,
  path,
  parent,
  states: {},
  transitions: new Map(),
  entry: named(entry),
  exit: named(exit),
  invoke: [],
  tags,
});

const named = (effect) => (effect === undefined ? [] : [effect]);
