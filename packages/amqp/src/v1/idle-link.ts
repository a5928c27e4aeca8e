import { AmqpError } from '../errors.ts';
import type { Link } from './link.ts';

/** A link on which the client receives, and the server sends nothing. Other links replace some of its functions. */
export const idleLink: Link = {
  start() {},
  flow() {},
  transfer() {
    throw new AmqpError(
      'not-allowed',
      'the client has sent a message on a link on which it receives',
    );
  },
  wake() {},
  async stop() {},
};
