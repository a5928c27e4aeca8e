import { BrokerError } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol/core';

/** This server does not follow the partition. It is retriable: a newer map names the server that does. */
export class NotOwner extends BrokerError {
  constructor(subject: string) {
    super(ErrorCode.NOT_LEADER_OR_FOLLOWER, { detail: `another room server has ${subject}` });
  }
}
