/**
 * Finds the variables of the environment on which an app's rules may depend: those whose names occur in its code. A name is
 * sought as a word, because code also reaches the environment by destructuring, through a copy, or through a schema.
 * Code that puts a name together usually has its beginning or its end, such as `ROLE_` or `_ADMINS`, so these are sought, too.
 */
import { environmentUseIn } from './environment-use.ts';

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
const BEGINNING = /\b[A-Z][A-Z\d_]*_\b/g;
/** Behind a quotation mark, an expression in a template, or a part of a regular expression. */
const END = /(?<=["'`}/)*+])_[A-Z][A-Z\d_]*\b/g;
const WORD = /^[A-Za-z]\w*$/;

const isOfOneServer = (name: string): boolean =>
  OF_ONE_SERVER.some((pattern) => pattern.test(name)) &&
  (name.startsWith('ODRADEK_') || !OF_RIGHTS.test(name));

export class NamedVariables {
  /** With their values. A variable that is not set is missing. */
  readonly found: Record<string, string> = {};
  /** The files that may read further variables, because they compute a name or pass the environment on. */
  readonly openFiles: string[] = [];
  readonly #environment: NodeJS.ProcessEnv;
  readonly #names: readonly string[];
  readonly #pattern: RegExp;

  constructor(environment: NodeJS.ProcessEnv) {
    this.#environment = { ...environment };
    this.#names = Object.keys(environment).filter(
      (name) => WORD.test(name) && !isOfOneServer(name),
    );
    // A name in small letters, such as `name` from PM2, is also an ordinary word.
    const sought = this.#names.map((name) =>
      IN_CAPITALS.test(name) ? name : `(?<=env(?:\\??\\.|\\[["'\`]))${name}`,
    );
    this.#pattern = new RegExp(`\\b(?:${['(?!)', ...sought].join('|')})\\b`, 'g');
  }

  search(code: string, file: string): void {
    const { isOpen, destructured } = environmentUseIn(code);
    if (isOpen) this.openFiles.push(file);
    const named = new Set([...(code.match(this.#pattern) ?? []), ...destructured]);
    const beginnings = [...new Set(code.match(BEGINNING))];
    // An end such as `_ID` fits many variables, so it counts only in a file that may compute their names.
    const ends = isOpen ? [...new Set(code.match(END))] : [];
    for (const name of this.#names) {
      const isMeant =
        named.has(name) ||
        beginnings.some((it) => name.startsWith(it)) ||
        ends.some((it) => name.endsWith(it));
      if (isMeant) this.found[name] = this.#environment[name]!;
    }
  }
}
