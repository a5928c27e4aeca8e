/**
 * The statements with which the functions of the schema read an audience. They run with its search path, `FIXED_SETTINGS`
 * and `row_security = off`. An id is the text of the columns that identify a row. Several rows may share one.
 */
export interface Plan {
  /**
   * For the tag of each table that the audience reads. Takes the `columns` of notes as `$1 text[]`, and gives
   * `(id text, note bigint)` for each row that may have changed, also a deleted one. `note` is an index of `$1`, the
   * lowest among equal ones. Notes that lack a column are from an earlier plan, and find nothing.
   * Null if that can be any row.
   */
  readonly finders: Readonly<Record<number, string | null>>;
  /** Gives `(id text)` in a lasting order: the first `$2 integer` behind the id `$1 text`, or from the start if that is null. */
  readonly lister: string;
  /** Takes distinct ids as `$1 text[]`, and gives `(id, room, key, value)` as texts for those rows that are in a room. */
  readonly evaluator: string;
}
