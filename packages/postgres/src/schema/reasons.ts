/**
 * The reasons for a reconciliation, each with its kind. The database stores only the text: servers and migrations of 0.3.0 replace it
 * and would leave a stored kind behind, and a further column would stop a logical replica. So a text must never change.
 */

/**
 * - `check`: it only makes sure. A restart that has lost something is found in bridge/losses.ts.
 * - `deploy`: changes can be dropped before it begins, but the later ones flow as usual.
 * - `repair`: the rooms may lack any change until it has ended.
 */
export type ReasonKind = 'check' | 'deploy' | 'repair';

const KINDS = {
  'Postgres was restarted or restored': 'check',
  'it was asked for': 'check',
  'a copy was asked for': 'check',
  'the log has changed': 'check',
  'rejected rows may fit now': 'check',
  'rows of format 1 have to be protected': 'check',

  'the log is new': 'deploy',
  'the first copy': 'deploy',
  'the options have changed': 'deploy',
  'the options were disputed': 'deploy',
  'the app has other options': 'deploy',
  'a migration has set the options': 'deploy',
  'it is no longer followed': 'deploy',
  'columns have changed': 'deploy',
  'partitions have changed': 'deploy',
  'a view has changed': 'deploy',
  'a type has changed': 'deploy',
  'a function has changed': 'deploy',
  'an index has changed': 'deploy',

  'a table was renamed or replaced': 'repair',
  'a table was truncated or rewritten': 'repair',
  'row-level security has changed': 'repair',
  'a trigger was dropped or disabled': 'repair',
  'a trigger was changed': 'repair',
  'its triggers were upgraded': 'repair',
  'it can be read again': 'repair',
  'too many changes were waiting': 'repair',
  'the log was away for long': 'repair',
  'the log was ahead of Postgres': 'repair',
  'the log may have been restored': 'repair',
  'another log has found differences': 'repair',
} as const;

export type Reason = keyof typeof KINDS;

/** A reason as a constant of SQL. */
export const reasonInSql = (reason: Reason): string => `'${reason}'`;

/** The stored text may begin with the name of a table and a colon. Undefined for the collector's texts about a large change, and for those of later releases. */
export function reasonIn(stored: string): Reason | undefined {
  const text = stored.split(': ').at(-1)!;
  return Object.hasOwn(KINDS, text) ? (text as Reason) : undefined;
}

export function kindOf(stored: string): ReasonKind {
  const reason = reasonIn(stored);
  return reason === undefined ? 'repair' : KINDS[reason];
}

/**
 * Stands in front of a reason that is no repair, if the rooms may lack changes all the same: the request has dropped some, or takes
 * the place of a repair. Earlier releases read only the end of the text.
 */
export const AFTER_MISSED_CHANGES = 'after missed changes: ';

export const tellsOfMissedChanges = (stored: string): boolean =>
  stored.startsWith(AFTER_MISSED_CHANGES) || kindOf(stored) === 'repair';

const HARMLESS = Object.keys(KINDS).filter((it) => kindOf(it) !== 'repair');

/** The same for an SQL expression. */
export const tellingOfMissedChanges = (stored: string): string =>
  `(starts_with(${stored}, '${AFTER_MISSED_CHANGES}') or ${stored} !~ '(^|: )(${HARMLESS.join('|')})$')`;

/** An SQL expression for the text, with `AFTER_MISSED_CHANGES` in front if the condition holds. */
export const markedIf = (condition: string, text: string): string =>
  `case when ${condition} then '${AFTER_MISSED_CHANGES}' else '' end || ${text}`;
