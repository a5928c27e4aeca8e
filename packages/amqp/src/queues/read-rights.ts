/**
 * Ends the consumers of a dispatcher whose rights have ended. The brokers check only the fetches of the dispatcher. That
 * is not enough: it holds messages that it has fetched before, and its consumers have logins and hosts of their own.
 */
import { AmqpError } from '../errors.ts';
import type { Rights } from '../store/clients.ts';
import type { Receiver } from './delivery.ts';

export class ReadRights {
  readonly #rights: Rights | undefined;
  readonly #topic: string;
  readonly #group: string | undefined;
  readonly #checkedVersions = new WeakMap<Receiver, number>();

  constructor(rights: Rights | undefined, topic: string, group: string | undefined) {
    this.#rights = rights;
    this.#topic = topic;
    this.#group = group;
  }

  /** Call this before each delivery. Returns why the receiver must end, if it must. */
  refusalOf(receiver: Receiver): AmqpError | undefined {
    // A connection that ends takes the credit of its receivers away.
    receiver.reader.checkLogin();
    const rights = this.#rights;
    if (rights === undefined || this.#checkedVersions.get(receiver) === rights.version)
      return undefined;
    this.#checkedVersions.set(receiver, rights.version);
    const { user } = receiver.reader.lease;
    const refused = (kind: 'topic' | 'group', name: string | undefined): AmqpError | undefined =>
      name === undefined || rights.mayRead(user, kind, name)
        ? undefined
        : new AmqpError(
            'access-refused',
            `the user ${user.name} may not read the ${kind} ${name}: add an ACL that allows it`,
          );
    return refused('topic', this.#topic) ?? refused('group', this.#group);
  }
}
