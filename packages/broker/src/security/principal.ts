/** A principal is the user who sends the requests on a connection. Kafka writes a principal as "User:alice". */
export interface Principal {
  readonly type: string;
  readonly name: string;
  /** What the client has sent to log in. Only a gateway keeps it, to log in to its cluster as the client. */
  readonly login?: ClientLogin;
}

/** The credentials of a client, which a gateway passes on. */
export class ClientLogin {
  readonly mechanism: 'PLAIN' | 'OAUTHBEARER';
  readonly username: string;
  /** The password or the token. A client that logs in again can have a new token. */
  secret: string;

  constructor(mechanism: ClientLogin['mechanism'], username: string, secret: string) {
    this.mechanism = mechanism;
    this.username = username;
    this.secret = secret;
  }
}

/** The principal of a connection without authentication. */
export const ANONYMOUS: Principal = { type: 'User', name: 'ANONYMOUS' };

/**
 * The principal with which a broker's AMQP server stores its definitions, and its room server reads and writes. It has
 * all rights. No client can have this principal, because the principals of clients have the type User.
 */
export const AMQP_SERVER: Principal = { type: 'Broker', name: 'amqp' };

/** In an ACL: every principal. */
export const EVERY_USER = 'User:*';

export const formatPrincipal = ({ type, name }: Principal): string => `${type}:${name}`;

/** Parses "User:alice". Undefined when the type or the name is missing. */
export function parsePrincipal(text: string): Principal | undefined {
  const colon = text.indexOf(':');
  if (colon <= 0 || colon === text.length - 1) return undefined;
  return { type: text.slice(0, colon), name: text.slice(colon + 1) };
}

/** Parses the value of super.users: principals, separated by semicolons. Throws RangeError for an invalid one. */
export function parseSuperUsers(text: string): ReadonlySet<string> {
  const users = text
    .split(';')
    .map((it) => it.trim())
    .filter((it) => it !== '');
  for (const user of users)
    if (parsePrincipal(user) === undefined)
      throw new RangeError(`"${user}" is not a principal: write it as User:name`);
  return new Set(users);
}
