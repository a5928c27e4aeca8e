/** Tells which topics may lack a committed change that is not in the outbox, and that only a reconciliation can bring. */
import { COLLECTOR_ROW } from '../schema/newest.ts';
import { kindOf, tellsOfMissedChanges } from '../schema/reasons.ts';
import { texts } from './connection.ts';

export interface TopicState {
  readonly topic: string;
  /** How many requests for a reconciliation the log has yet to meet. */
  readonly requests: number;
  /** Whether a run has begun since the last of them. */
  readonly hasBegun: boolean;
  /** The last reason of the log's own requests, and of those for all logs. */
  readonly reasons: readonly string[];
  /** The names of the audiences that are suspended, or of all while the triggers leave out notes. The request comes when that has ended. */
  readonly interrupted: readonly string[];
}

/** A query for the `TopicState`s of those `topics` that tables go or went to. `cursors` is a subquery for those of one log. */
export const topicStates = (cursors: string, topics: readonly string[]): string => `
  select to_json(array(
    select json_build_object(
      'topic', topic, 'requests', topics.generation + requests - it.generation,
      'hasBegun', coalesce((progress ->> 'goal')::integer = topics.generation + requests, false),
      'reasons', array_remove(array[it.reason, topics.reason], null),
      'interrupted', array(
        select name from odradek.audiences where audiences.topic = topics.topic and (problem is not null or (
          select overflow is not null or pg_sequence_last_value('odradek.note_numbers') > note_limit from ${COLLECTOR_ROW} as collector
        ))
      )
    )
    from ${cursors} as it join odradek.topics using (topic) where topic = any(${texts(topics)})
  ))::text as answer`;

export const isReconciled = ({ requests, interrupted }: TopicState): boolean =>
  requests <= 0 && interrupted.length === 0;

/**
 * On which servers a recheck has to wait for the topic. For a repair, that is all. `isNamed` says that `rulesRead`
 * names the topic. By default most topics are read by no rule, so the reconciliation of a deploy holds only the readers once it has begun.
 */
export function whereRechecksWait(
  state: TopicState,
  isNamed: boolean,
): 'nowhere' | 'readers' | 'all' {
  const { requests, hasBegun, reasons, interrupted } = state;
  if (interrupted.length > 0) return 'all';
  if (requests <= 0) return 'nowhere';
  // Each request replaces the reason of the one before.
  if (requests === 1 && kindOf(reasons[0]!) === 'check' && !tellsOfMissedChanges(reasons[0]!))
    return 'nowhere';
  return isNamed || !hasBegun || reasons.map(kindOf).includes('repair') ? 'all' : 'readers';
}

/** If a dispute about the options of a deploy drops a change, the relay says so instead (relay.ts). */
export const awaitsRepair = (state: TopicState): boolean =>
  whereRechecksWait({ ...state, interrupted: [] }, false) !== 'nowhere' &&
  state.reasons.some(tellsOfMissedChanges);
