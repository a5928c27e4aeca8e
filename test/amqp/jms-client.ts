/** Does with rhea what Qpid JMS does on the wire. */
import { once } from 'node:events';
import rhea from 'rhea';
import { connect1, receive1, type Received } from './setup.ts';

export type Kind = 'queue' | 'topic';
const { types } = rhea;

/** rhea's own types leave these out. */
interface Raw {
  readonly local: { readonly attach: { target: unknown } };
  readonly session: { output(frame: { value: unknown[] }, payload?: Buffer): void };
}

interface State {
  readonly value: readonly { readonly value: Buffer }[];
  readonly error?: { readonly condition: string };
}

const describedList = (code: number, items: readonly unknown[]): unknown =>
  types.wrap_described(types.wrap_list(items), code);

export const connectJms = (address: string, clientId: string, more: object = {}) =>
  connect1(address, {
    container_id: clientId,
    desired_capabilities: ['sole-connection-for-container'],
    properties: { product: 'QpidJMS' },
    ...more,
  });

export const jmsMessage = (body: unknown, more: Partial<rhea.Message> = {}): rhea.Message => ({
  body,
  durable: true,
  ...more,
  message_annotations: { 'x-opt-jms-msg-type': 5, ...more.message_annotations },
});

export const consume = (
  connection: rhea.Connection,
  kind: Kind,
  address: string,
  { source, ...options }: Omit<rhea.ReceiverOptions, 'source'> & { readonly source?: object } = {},
): Promise<Received> =>
  receive1(connection, { ...options, source: { address, capabilities: [kind], ...source } });

/** rhea joins the outcomes of a turn into one frame, even if they differ. */
export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export async function leave({ receiver }: Received, how: 'detach' | 'close' = 'detach') {
  await nextTurn();
  receiver[how]();
  await once(receiver, 'receiver_close');
  await nextTurn();
}

/** Resolves with the bodies when the server has said that there are no more. */
export async function drain({ receiver, bodies }: Received): Promise<unknown[]> {
  receiver.add_credit(10_000);
  receiver.drain_credit();
  await once(receiver, 'receiver_drained');
  await nextTurn();
  return bodies();
}

export const countsOf = ({ contexts }: Received): string[] =>
  contexts.map(({ message }) => `${String(message!.body)}:${message!.delivery_count ?? 0}`);

/** Resolves with the state that the server settles the message with. */
function settled(
  sender: rhea.Sender,
  message: rhea.Message | Buffer,
  state?: unknown,
): Promise<State> {
  const { session } = sender as unknown as Raw;
  const { output } = session;
  // rhea cannot give a transfer a state.
  session.output = (frame, payload) => {
    if (payload !== undefined) {
      frame.value = Array.from(
        { length: 8 },
        (_, at) => (at === 7 ? state : frame.value[at]) ?? types.wrap(null),
      );
      session.output = output;
    }
    output.call(session, frame, payload);
  };
  const delivery = Buffer.isBuffer(message)
    ? sender.send(message, undefined, 0)
    : sender.send(message);
  return new Promise((resolve) => {
    const check = (context: rhea.EventContext): void => {
      if (context.delivery !== delivery) return;
      sender.off('settled', check);
      resolve(delivery.remote_state as State);
    };
    sender.on('settled', check);
  });
}

export async function producer(connection: rhea.Connection, kind: Kind, address: string) {
  const sender = connection.open_sender({ target: { address, capabilities: [kind] } });
  await once(sender, 'sendable');
  return async (messages: readonly (string | rhea.Message)[], state?: unknown): Promise<void> => {
    for (const it of messages)
      await settled(sender, typeof it === 'string' ? jmsMessage(it) : it, state);
  };
}

/** rhea cannot encode a described value as a body. */
const bodyOf = (hex: string): Buffer => Buffer.from(`005377${hex}`, 'hex');

export async function coordinator(connection: rhea.Connection) {
  const sender = connection.open_sender({});
  (sender as unknown as Raw).local.attach.target = describedList(0x30, []);
  await once(sender, 'sendable');
  const begin = async () => {
    const declared = await settled(sender, bodyOf('00533145'));
    const id = types.wrap_binary(declared.value[0]!.value);
    /** Resolves with the condition of the error, if there is one. */
    const end = async (fails: boolean): Promise<string | undefined> => {
      await nextTurn();
      const body = bodyOf(`005332c00802a004${id.value.toString('hex')}${fails ? 41 : 42}`);
      return (await settled(sender, body)).error?.condition;
    };
    return {
      state: describedList(0x34, [id]),
      accept: ({ delivery }: rhea.EventContext): void =>
        delivery!.update(true, describedList(0x34, [id, describedList(0x24, [])])),
      commit: () => end(false),
      rollBack: () => end(true),
    };
  };
  return { begin, sender };
}
