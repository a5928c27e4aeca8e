/** All that differs between the writers of a room at the gate. Kafka programs do not pass it. */

export interface WriterPolicy {
  /** Whether a rule decides about the value. It then has to see all that is stored. */
  readonly hasRule: boolean;
  /** What becomes of a field that the schema does not have. */
  readonly unknownFields: 'refuse' | 'drop' | 'dropAndWarn';
  /** Which records `limits.recordBytes` holds for. Shared rows are those that pages may change, too. */
  readonly limited: 'all' | 'sharedRows';
  /** What becomes of a value of a later version than the server's. The readers of that version check a stored one. */
  readonly newer: 'wait' | 'store';
}

export const WRITERS = {
  /** Pages, with their updates and edits, and requests to streams. */
  user: { hasRule: true, unknownFields: 'refuse', limited: 'all', newer: 'wait' },
  /** The rows of a mutation, whoever has called it. */
  mutation: { hasRule: false, unknownFields: 'dropAndWarn', limited: 'all', newer: 'store' },
  /** Server code, backends and bridges. */
  app: { hasRule: false, unknownFields: 'drop', limited: 'sharedRows', newer: 'store' },
  /** Edits in the console. They are checked as if for a rule, so that no field is dropped without notice. */
  operator: { hasRule: true, unknownFields: 'refuse', limited: 'sharedRows', newer: 'wait' },
} as const satisfies Record<string, WriterPolicy>;
