/** Decides what a page gets of an actor's records. It runs on the room server. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { User } from '@odradek/rooms';
import type { ActorRecord, ShownRecord } from '@odradek/rooms/records';
import { ActorError } from '../errors.ts';
import type { Durable } from '../kind.ts';
import { COMMANDS, type Create } from '../records/events.ts';
import { Encoder, TAG, placeOf } from '../records/json.ts';
import type { MachineState, SavedSnapshot, StoredActor } from '../records/stored-actor.ts';
import { migrated, revivedState, versionOf } from '../step/restore.ts';

const WITHHELD = 'the server cannot show this actor now, and has logged why';

/** A kind without a `view` needs no user. */
export function forPage(
  kind: Durable,
  topic: string,
  record: ActorRecord,
  user: User | undefined,
): ShownRecord {
  try {
    if (topic === kind.topics.state.name) return stateFor(kind, record, user);
    if (kind.options.view !== undefined && record.author !== user!.id) return {};
    const text = record.author === null ? utf8Decode(record.value) : '';
    if (!text.includes('odradek')) return { value: record.value };
    const event = JSON.parse(text) as Create;
    return {
      value: bytesOf(
        event.type === COMMANDS.create ? (event.event ?? { type: event.type }) : event,
      ),
    };
  } catch (error) {
    return { error };
  }
}

function stateFor(
  kind: Durable,
  { room, value }: ActorRecord,
  user: User | undefined,
): ShownRecord {
  const stored = JSON.parse(utf8Decode(value)) as StoredActor;
  const { born, step, revision, offset, setAside, state } = stored;
  const isPrivate = kind.options.view !== undefined || state?.isPrivate === true;
  const recent = stored.recent.map((it) =>
    isPrivate && (user === undefined || it.sender !== user.id)
      ? { ...it, type: '', sender: undefined }
      : it,
  );
  // The reason can quote the context.
  const waiting = stored.waiting && { reason: 'no host can run it', events: [] };
  const shown = (more: Pick<StoredActor, 'state' | 'problem'>): Uint8Array =>
    bytesOf({
      born,
      step,
      revision,
      offset,
      setAside,
      recent,
      waiting,
      ...more,
    } satisfies StoredActor);
  if (state === null) return { value: shown({ state }) };
  if (!isPrivate) return { value: shown({ state: withoutSecrets(state) }) };
  const { version } = state;
  const snapshot = outline(state.snapshot, false);
  try {
    return {
      value: shown({ state: viewOf(kind, room.slice(kind.name.length + 1), state, user!) }),
    };
  } catch (error) {
    return { value: shown({ state: { version, snapshot }, problem: WITHHELD }), error };
  }
}

function withoutSecrets(state: MachineState): MachineState {
  const { version, finishedMs, snapshot, hasRefs } = state;
  const { context, output } = snapshot;
  const isShown = ([part, field]: readonly unknown[]): boolean =>
    part === 'snapshot' && (field === 'context' || field === 'output');
  const same = state.same?.filter((paths) => paths.every(isShown));
  return {
    version,
    finishedMs,
    hasRefs,
    same,
    ended: endedOf(state),
    snapshot: { ...outline(snapshot), context, output },
  };
}

function viewOf(kind: Durable, id: string, json: MachineState, user: User): MachineState {
  const version = versionOf(kind);
  // A view that leaves out the secrets of this version would show those of the next.
  if (kind.options.view === undefined || json.version > version)
    throw new ActorError(`${kind.name}/${id} needs the \`view\` of a newer version of the app`);
  const state = revivedState(json);
  const snapshot = migrated(kind, state);
  const { value, context, output, children } = snapshot;
  const view = kind.options.view({ id, value, context, output, children }, user);
  if (typeof view?.context !== 'object' || view.context === null)
    throw new TypeError(`\`view\` of ${kind.name} must return \`{ context }\`, and not a promise`);
  const encoder = new Encoder((reference) => reference);
  const shown: Record<string, unknown> = { ...outline(snapshot) };
  for (const field of ['context', 'output', 'children'] as const)
    if (view[field] !== undefined)
      shown[field] = encoder.encode(view[field], field, placeOf('snapshot'));
  const { finishedMs, hasRefs } = state;
  return {
    version,
    finishedMs,
    hasRefs,
    same: encoder.same,
    ended: endedOf(state),
    snapshot: shown as SavedSnapshot,
  };
}

const endedOf = ({ ended }: MachineState): MachineState['ended'] =>
  ended?.map((it) => ({ ...it, snapshot: outline(it.snapshot as SavedSnapshot) }));

/** The states of an actor and its descendants, without any of their values. */
function outline(
  { status, value, historyValue, children }: SavedSnapshot,
  withChildren = true,
): SavedSnapshot {
  if (children === undefined) return { status } as SavedSnapshot;
  const inner = Object.entries(withChildren ? children : {}).map(
    ([key, child]) =>
      [key, { ...child, snapshot: outline(child.snapshot as SavedSnapshot) }] as const,
  );
  return { status, value, historyValue, context: {}, children: Object.fromEntries(inner) };
}

/** The fields of a library's error can have a whole request, so a page gets only its name and its message. */
function bytesOf(json: unknown): Uint8Array {
  const text = JSON.stringify(json);
  if (!text.includes(`"${TAG}":"Error"`)) return utf8Encode(text);
  const withoutFields = (_: string, it: Record<string, unknown> | null): unknown =>
    it?.[TAG] === 'Error' ? { ...it, fields: undefined } : it;
  return utf8Encode(JSON.stringify(json, withoutFields));
}
