/**
 * XState's `machine.provide` gives a state machine its implementations, such as actions, and rebuilds every state node
 * to do so. In a simulation, this rebuilding took 10 % of the running time. `sharingStates` is a faster replacement: it
 * copies only the machine object and reuses the state nodes.
 */
interface Machine {
  provide(effects: never): unknown;
}

type Parts = Record<string, unknown>;

/**
 * `sharingStates(machine).provide(effects)` has the same result as `machine.provide(effects)`. The function relies on
 * two facts about XState 5:
 *
 * - Actors look up their effects in the machine object and not in the state nodes.
 * - Some methods are bound to the machine object. So these methods have to be bound to the copy.
 */
export const sharingStates = <M extends Machine>(machine: M): Pick<M, 'provide'> => ({
  provide(effects: Record<string, Parts>): unknown {
    const methods = Object.getPrototypeOf(machine) as Parts;
    const provided: Parts = Object.assign(Object.create(methods) as Parts, machine);
    const implementations = { ...(provided['implementations'] as Record<string, Parts>) };
    for (const [kind, given] of Object.entries(effects))
      implementations[kind] = { ...implementations[kind], ...given };
    provided['implementations'] = implementations;
    for (const [name, value] of Object.entries(machine)) {
      const method = methods[name];
      if (typeof value === 'function' && typeof method === 'function')
        provided[name] = method.bind(provided) as unknown;
    }
    return provided;
  },
});
