/** Finds the queues to which an exchange routes a published message. */
import { areEqual } from '../values/bytes.ts';
import { itemsIn, numberIn, textIn, type Table, type Value } from '../values/value.ts';
import { encodeValue } from '../values/write-value.ts';
import { matchesPattern, type Wildcard } from '../wildcards.ts';
import type { DefinitionLog } from './definition-log.ts';
import { decodeArguments } from './definitions.ts';
import type { Binding, Definition, Exchange, ExchangeType, Queue } from './definitions.ts';

/** These exchanges always exist, as in RabbitMQ. */
const BUILT_IN: ReadonlyMap<string, Exchange> = new Map(
  Object.entries<ExchangeType>({
    'amq.direct': 'direct',
    'amq.fanout': 'fanout',
    'amq.topic': 'topic',
    'amq.headers': 'headers',
    'amq.match': 'headers',
  }).map(([name, type]) => [
    name,
    { kind: 'exchange', name, type, isDurable: true, isAutoDelete: false, isInternal: false },
  ]),
);

interface Route {
  readonly binding: Binding;
  readonly pattern: readonly Wildcard[];
  readonly headers: Table;
}

/** The routes of one exchange, by their binding key and then by the name of their binding. */
type Routes = Map<string, Map<string, Route>>;

export class Router {
  readonly #definitions: Pick<DefinitionLog, 'get'>;
  readonly #bySource = new Map<string, Routes>();
  readonly #byDestination = new Map<string, Map<string, Binding>>();

  constructor(definitions: Pick<DefinitionLog, 'get' | 'onChange'>) {
    this.#definitions = definitions;
    definitions.onChange((before, after) => this.#changed(before, after));
  }

  exchange(name: string): Exchange | undefined {
    return BUILT_IN.get(name) ?? this.#definitions.get('exchange', name);
  }

  bindingsFrom(exchange: string): readonly Binding[] {
    const routes = [...(this.#bySource.get(exchange)?.values() ?? [])];
    return routes.flatMap((ofKey) => [...ofKey.values()].map((it) => it.binding));
  }

  bindingsTo({ kind, name }: Queue | Exchange): readonly Binding[] {
    return [...(this.#byDestination.get(`${kind}/${name}`)?.values() ?? [])];
  }

  /** Each queue occurs once, even if several bindings lead to it. The headers CC and BCC add routing keys. */
  route(first: Exchange, routingKey: string, headers: Table): readonly Queue[] {
    const copies = [...itemsIn(headers.get('CC')), ...itemsIn(headers.get('BCC'))];
    const keys = [routingKey, ...copies.flatMap((it) => textIn(it) ?? [])];
    const queues = new Set<Queue | undefined>();
    // The loop also visits the exchanges that it adds. A set visits each of them once, so a cycle ends.
    const exchanges = new Set<Exchange | undefined>([first]);
    for (const exchange of exchanges) {
      if (exchange === undefined) continue;
      const bindings = keys.flatMap((key) => this.#matching(exchange, key, headers));
      for (const { destinationKind, destination } of bindings) {
        if (destinationKind === 'queue') queues.add(this.#definitions.get('queue', destination));
        else exchanges.add(this.exchange(destination));
      }
      if (bindings.length === 0 && exchange.alternate !== undefined)
        exchanges.add(this.exchange(exchange.alternate));
    }
    return [...queues].filter((it) => it !== undefined);
  }

  #matching({ name, type }: Exchange, key: string, headers: Table): readonly Binding[] {
    const routes = this.#bySource.get(name);
    const words = type === 'topic' ? wordsOf(key) : [];
    const found: Binding[] = [];
    for (const ofKey of type === 'direct' ? [routes?.get(key)] : (routes?.values() ?? []))
      for (const route of ofKey?.values() ?? []) {
        // All routes of one binding key have the same pattern.
        if (type === 'topic' && !matchesPattern(route.pattern, words)) break;
        if (type !== 'headers' || matchesHeaders(route.headers, headers)) found.push(route.binding);
      }
    return found;
  }

  #changed(before: Definition | undefined, after: Definition | undefined): void {
    const binding = after ?? before;
    if (binding?.kind !== 'binding') return;
    const { name, source, key } = binding;
    const destination = `${binding.destinationKind}/${binding.destination}`;
    const routes: Routes = this.#bySource.get(source) ?? new Map();
    this.#bySource.set(source, routes);
    update(routes, key, name, after && routeOf(binding));
    if (routes.size === 0) this.#bySource.delete(source);
    update(this.#byDestination, destination, name, after && binding);
  }
}

/** Sets or removes a value in a map of maps. An inner map exists only while it has values. */
function update<V>(
  outer: Map<string, Map<string, V>>,
  outerKey: string,
  key: string,
  value: V | undefined,
): void {
  const inner = outer.get(outerKey) ?? new Map<string, V>();
  if (value === undefined) inner.delete(key);
  else inner.set(key, value);
  if (inner.size === 0) outer.delete(outerKey);
  else outer.set(outerKey, inner);
}

const wordsOf = (key: string): readonly string[] => (key === '' ? [] : key.split('.'));

const routeOf = (binding: Binding): Route => ({
  binding,
  pattern: wordsOf(binding.key).map((word) =>
    word === '#' ? 'any' : word === '*' ? 'one' : { exactly: word },
  ),
  headers: decodeArguments(binding.arguments),
});

/** The argument `x-match` is all, any, all-with-x or any-with-x. A wanted value of null matches every value. */
function matchesHeaders(wanted: Table, headers: Table): boolean {
  const mode = textIn(wanted.get('x-match')) ?? 'all';
  const results = [...wanted]
    .filter(([name]) => name !== 'x-match' && (mode.endsWith('-with-x') || !name.startsWith('x-')))
    .map(
      ([name, value]) => headers.has(name) && (value === null || same(value, headers.get(name)!)),
    );
  return mode.startsWith('any') ? results.includes(true) : !results.includes(false);
}

/** Clients choose the type of a number by its size, so the type does not count. */
const same = (a: Value, b: Value): boolean =>
  numberIn(a) === undefined
    ? a === b || areEqual(encodeValue(a), encodeValue(b))
    : numberIn(a) === numberIn(b);
