/**
 * Finds the variables of the environment on which an app's rules may depend: those whose names occur in its code. A name is
 * sought as a word, because code also reaches the environment by destructuring, through a copy, or through a schema.
 */

/** Hosts, supervisors and shells give these another value on each server. */
const OF_ONE_SERVER = [
  /^(ODRADEK|KUBERNETES|K8S|ECS|AWS_CONTAINER|FLY|NOMAD|SSH|XDG|LISTEN|npm|pm)_/,
  /(^|_)(POD|INSTANCE|REPLICA|MACHINE|CONTAINER|ALLOC|DYNO|ORDINAL)(_|$)/,
  /(^|_)(PORT|HOST|HOSTNAME|IP|IPV6|ADDR|ADDRESS|LISTENERS?|ZONE|REGION|RACK|DIR|PATH|PID)$/,
  /(^|_)(NODE|SERVER|BROKER|WORKER|TASK|CLIENT|UNIQUE|INVOCATION)_(ID|NAME|INDEX|SLOT)$/,
  /^(HOME|PWD|OLDPWD|INIT_CWD|USER|LOGNAME|SHELL|SHLVL|TERM|TMP|TEMP|TMPDIR|COMPUTERNAME|COLUMNS|LINES|DEBUG|LOG_LEVEL|NODE_OPTIONS)$/,
];
/** Such a name counts even if it ends like an address, as `ADMIN_IP` does. */
const OF_RIGHTS = /ADMIN|OWNER|ALLOW|DENY|DENIED|BLOCK|BANNED|TRUST|MAIL/;
const IN_CAPITALS = /^[A-Z][A-Z\d_]+$/;
const WORD = /^[A-Za-z]\w*$/;

const isOfOneServer = (name: string): boolean =>
  OF_ONE_SERVER.some((pattern) => pattern.test(name)) &&
  (name.startsWith('ODRADEK_') || !OF_RIGHTS.test(name));

export class NamedVariables {
  /** With their values. A variable that is not set is missing. */
  readonly found: Record<string, string> = {};
  readonly #environment: NodeJS.ProcessEnv;
  readonly #pattern: RegExp;

  constructor(environment: NodeJS.ProcessEnv) {
    this.#environment = { ...environment };
    const sought = Object.keys(environment)
      .filter((name) => WORD.test(name) && !isOfOneServer(name))
      // A name in small letters, such as `name` from PM2, is also an ordinary word.
      .map((name) => (IN_CAPITALS.test(name) ? name : `(?<=env(?:\\??\\.|\\[["'\`]))${name}`));
    this.#pattern = new RegExp(`\\b(?:${['(?!)', ...sought].join('|')})\\b`, 'g');
  }

  search(code: string): void {
    for (const [name] of code.matchAll(this.#pattern)) this.found[name] = this.#environment[name]!;
  }
}
