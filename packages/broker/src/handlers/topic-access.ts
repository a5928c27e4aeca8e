/** Splits the topics in a request into those that the client is authorized to use and those that it is not. */
import { ErrorCode } from '@odradek/protocol';
import { ResourceType, type Operation } from '../security/acl.ts';
import type { BrokerServices } from '../services.ts';
import type { RequestContext } from './handler.ts';

export const TOPIC_REFUSAL = {
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  errorMessage: 'the client has no right to do this with the topic',
};

export const byAccess = <Topic extends { readonly topicName: string }>(
  { access }: Pick<BrokerServices, 'access'>,
  context: RequestContext,
  operation: Operation,
  topics: readonly Topic[],
): { readonly allowed: Topic[]; readonly refused: Topic[] } => {
  const allowed: Topic[] = [];
  const refused: Topic[] = [];
  for (const topic of topics) {
    const resource = { type: ResourceType.TOPIC, name: topic.topicName };
    (access.mayDo(context, operation, resource) ? allowed : refused).push(topic);
  }
  return { allowed, refused };
};
