/**
 * Parses the value of `sasl.jaas.config`. The value names a Java login module with its options, for example
 * `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";`. An option's value may be a
 * password, so error messages never include the values of options.
 */

export interface JaasConfig {
  readonly module: string;
  readonly options: ReadonlyMap<string, string>;
}

export type ParsedJaas =
  | { readonly ok: true; readonly value: JaasConfig }
  | { readonly ok: false; readonly reason: string };

const FLAGS = ['required', 'requisite', 'sufficient', 'optional'];
/** An option is `name=value` or `name="value"`. In quotes a backslash escapes the next character. */
const OPTION = /^\s+([^\s=;"]+)\s*=\s*(?:"((?:[^"\\]|\\[^])*)"|([^\s=;"]+))/;
const USER_PREFIX = 'user_';

export function parseJaas(text: string): ParsedJaas {
  const [start, module = '', flag = ''] = /^\s*([^\s=;"]+)\s+([^\s=;"]+)/.exec(text) ?? [];
  if (start === undefined || !FLAGS.includes(flag.toLowerCase()))
    return refuse('must begin with the class of a login module and the word "required"');
  const options = new Map<string, string>();
  let rest = text.slice(start.length);
  for (let match = OPTION.exec(rest); match !== null; match = OPTION.exec(rest)) {
    const [all, name = '', quoted, plain = ''] = match;
    if (options.has(name)) return refuse(`has the option ${name} twice`);
    options.set(name, quoted === undefined ? plain : quoted.replaceAll(/\\([^])/g, '$1'));
    rest = rest.slice(all.length);
  }
  if (rest.trim() === ';') return { ok: true, value: { module, options } };
  const last = [...options.keys()].at(-1);
  const place = last === undefined ? `after "${flag}"` : `after the option ${last}`;
  return refuse(`needs options of the form name="value" and a semicolon at the end (see ${place})`);
}

/** The users of the mechanism PLAIN and their passwords: the options `user_<name>`. Empty without a configuration. */
export function usersOf(jaas: string | null): ReadonlyMap<string, string> {
  const parsed = jaas === null ? undefined : parseJaas(jaas);
  if (!parsed?.ok) return new Map();
  return new Map(
    [...parsed.value.options]
      .filter(([name]) => name.startsWith(USER_PREFIX) && name !== USER_PREFIX)
      .map(([name, password]) => [name.slice(USER_PREFIX.length), password]),
  );
}

const refuse = (reason: string): ParsedJaas => ({ ok: false, reason });
