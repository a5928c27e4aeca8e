/**
 * Derives a client's principal from the subject of its certificate. The setting `ssl.principal.mapping.rules` holds a
 * list of rules, and the first one that matches the whole subject is applied. For example:
 *
 *   RULE:^CN=(.*?),OU=.*$/$1/L,DEFAULT
 *
 * Here, RULE extracts the common name (CN) in lower case. DEFAULT matches any other subject and uses it unchanged.
 */
import { ANONYMOUS, type Principal } from './principal.ts';

interface Rule {
  /** Undefined for DEFAULT. */
  readonly replace:
    | { readonly pattern: string; readonly replacement: string; readonly change: string }
    | undefined;
}

const PART = String.raw`((?:\\.|[^\\/])*)`;
const NEXT_RULE = new RegExp(
  String.raw`\s*(?:(DEFAULT)|RULE:${PART}/${PART}/([LU]?))?\s*(?:,|$)`,
  'y',
);

/** Throws RangeError with the reason if the rules are invalid. */
function parseRules(text: string): readonly Rule[] {
  const rules: Rule[] = [];
  for (let at = 0; at < text.length; at = NEXT_RULE.lastIndex) {
    NEXT_RULE.lastIndex = at;
    const match = NEXT_RULE.exec(text);
    if (match === null)
      throw new RangeError(
        `${text.slice(at)} is neither DEFAULT nor RULE:pattern/replacement/[LU]`,
      );
    const [, isDefault, pattern, replacement = '', change = ''] = match;
    if (isDefault !== undefined) rules.push({ replace: undefined });
    else if (pattern !== undefined) {
      try {
        void new RegExp(pattern);
      } catch {
        throw new RangeError(`${pattern} is not a regular expression`);
      }
      rules.push({ replace: { pattern, replacement, change } });
    }
  }
  return rules;
}

/** Why the rules are invalid; undefined for valid ones. */
export function mappingRulesProblem(text: string): string | undefined {
  try {
    parseRules(text);
    return undefined;
  } catch (error) {
    return (error as RangeError).message;
  }
}

/**
 * Undefined if no rule matches, or if the name would be that of clients without authentication. Then the client must
 * not be served.
 */
export function principalOfSubject(subject: string, rules: string): Principal | undefined {
  for (const { replace } of parseRules(rules)) {
    if (replace === undefined) return { type: 'User', name: subject };
    const { pattern, replacement, change } = replace;
    if (!new RegExp(`^(?:${pattern})$`).test(subject)) continue;
    // Like Java's replaceAll, which Kafka uses.
    const name = subject.replaceAll(new RegExp(pattern, 'g'), (...found: unknown[]) =>
      fillIn(replacement, found),
    );
    const user = change === 'L' ? name.toLowerCase() : change === 'U' ? name.toUpperCase() : name;
    return user === ANONYMOUS.name ? undefined : { type: 'User', name: user };
  }
  return undefined;
}

/** Replaces $1, $2 and so on with the groups of the match. A number without a group stays as it is. */
function fillIn(replacement: string, found: readonly unknown[]): string {
  // After the groups there are the position, the subject and perhaps an object with named groups.
  const groups = found.slice(
    0,
    found.findIndex((it) => typeof it === 'number'),
  );
  return replacement.replaceAll(/\\(.)|\$(\d+)/g, (whole, escaped?: string, digits?: string) => {
    if (digits === undefined) return escaped ?? '';
    for (let length = digits.length; length > 0; length -= 1) {
      const index = Number(digits.slice(0, length));
      if (index < groups.length) return `${String(groups[index] ?? '')}${digits.slice(length)}`;
    }
    return whole;
  });
}
