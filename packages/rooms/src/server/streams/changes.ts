/** Decides what a request does to a stream. These functions have no effects, and are called again if the state changes. */
import { producerKeyOf, type StreamProducer } from '../log/log-record.ts';
import { StreamError, mediaTypeOf, type AppendRequest } from './api.ts';
import { formatPosition } from './position.ts';
import { isEmpty, settingsOf, type Defaults, type Note, type StreamState } from './stream-state.ts';

/** Without messages and a mark, nothing is written. */
export interface Step {
  readonly messages?: readonly Uint8Array[];
  /** Follows the messages. */
  readonly mark?: 'stream' | 'closed' | 'deleted' | undefined;
  readonly note?: Note<'here'> | undefined;
  /** The producer's last accepted request. */
  readonly producer?: StreamProducer | undefined;
}

export interface Change {
  readonly author: string | null;
  /** Of its messages. 1 by default. */
  readonly version?: number;
  /** Set for a plain append, which can share its turn with others. About the size of its records. */
  readonly sharedBytes?: number | undefined;
  /** A result of `producerKeyOf`. `decide` gets that producer's last request. */
  readonly producerKey?: string | undefined;
  /** Throws `StreamError` to refuse. */
  decide(state: StreamState, last: StreamProducer | undefined): Step;
}

export const NOTHING: Step = {};
/** For the key and the headers. */
const RECORD_OVERHEAD_BYTES = 128;

export const writes = ({ messages, mark }: Step): boolean =>
  mark !== undefined || (messages?.length ?? 0) > 0;

/** A mark with the note of an existing stream. */
export const noted = (state: StreamState, note: Note<'here'>): Step => ({
  mark: 'stream',
  note: { ...note, tail: state.tail },
});

export function appending(author: string, request: AppendRequest, defaults: Defaults): Change {
  const { messages, closes, producer } = request;
  const producerKey = producer && producerKeyOf(author, producer.id);
  const closedBy = producer && `${producer.epoch}:${producer.sequence}:${producerKey}`;
  const bytes = messages.reduce((sum, { length }) => sum + length + RECORD_OVERHEAD_BYTES, 0);
  const decide: Change['decide'] = (state, last) => {
    const note = settingsOf(state, defaults);
    if (note.closedAt !== undefined) {
      const isRepeated = producer ? closedBy === note.closedBy : messages.length === 0;
      // A retry of an earlier request must not look as if that had been refused.
      const wasAccepted =
        producer && producer.epoch === last?.epoch && producer.sequence <= last.sequence;
      if (isRepeated || wasAccepted) return { producer: last ?? producer };
      throw new StreamError('Closed', 'the stream is closed', { tail: formatPosition(state.tail) });
    }
    if (messages.length > 0 && mediaTypeOf(request.contentType) !== mediaTypeOf(note.contentType))
      throw new StreamError('Conflict', `the stream has the content type ${note.contentType}`);
    if (producer !== undefined && isDuplicate(producer, last)) return { producer: last };
    const { seq = note.seq } = request;
    if (request.seq !== undefined && note.seq !== undefined && request.seq <= note.seq)
      throw new StreamError('Conflict', 'Stream-Seq must be greater than that of the last append');
    const tail = messages.length === 0 ? state.tail : undefined;
    if (closes) {
      const closed = { ...note, seq, tail, closedAt: 'here', closedBy } as const;
      return { messages, producer, mark: 'closed', note: closed };
    }
    const needsNote = state.note !== undefined || seq !== undefined;
    return { messages, producer, note: needsNote ? { ...note, seq, tail } : undefined };
  };
  return { author, producerKey, sharedBytes: closes ? undefined : bytes, decide };
}

/** Throws unless the request is a repeated one or the next. */
function isDuplicate(
  { epoch, sequence }: StreamProducer,
  last: StreamProducer | undefined,
): boolean {
  if (last !== undefined && epoch < last.epoch)
    throw new StreamError('StaleEpoch', 'the producer has a newer epoch', { epoch: last.epoch });
  if (last !== undefined && epoch > last.epoch && sequence !== 0)
    throw new StreamError('Invalid', 'a new epoch must begin with the sequence number 0');
  const expectedSequence = epoch === last?.epoch ? last.sequence + 1 : 0;
  if (sequence > expectedSequence)
    throw new StreamError('SequenceGap', 'an earlier request of the producer is missing', {
      expectedSequence,
      receivedSequence: sequence,
    });
  return sequence < expectedSequence;
}

/** Writes nothing if the room has records. */
export const creating = (
  author: string,
  note: Note,
  messages: readonly Uint8Array[],
  closes: boolean,
): Change => ({
  author,
  decide(state) {
    if (!isEmpty(state)) return NOTHING;
    const tail = messages.length === 0 ? 'here' : undefined;
    if (closes) return { messages, mark: 'closed', note: { ...note, tail, closedAt: 'here' } };
    return { messages, mark: tail && 'stream', note: { ...note, tail } };
  },
});
