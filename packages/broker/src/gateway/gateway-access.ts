/**
 * A gateway checks rights with the access rules of a broker. The rules look up topics in the metadata image. A broker's
 * image has all topics, but a gateway's has only those that its clients have used. So the gateway first asks its
 * cluster for the topics that a rule is about to look up. The rules refuse or hide an id that is still unknown then.
 */
import { ApiKey, ErrorCode } from '@odradek/protocol';
import type { Handler, RequestContext } from '../handlers/handler.ts';
import { refused, type Call } from './forwarder.ts';
import { keyOf, type KnownCluster, type TopicKey } from './known-cluster.ts';
import { copiedRecords } from '../parts/cluster/index.ts';
import {
  AccessControl,
  type AccessControlOptions,
  afterwards,
  type Fields,
} from '../parts/security/index.ts';

/** The routes of fetches get the topics of their sessions themselves, and the rule of Metadata looks up nothing. */
const WITHOUT_LOOKUPS: ReadonlySet<number> = new Set([
  ApiKey.Fetch,
  ApiKey.ShareFetch,
  ApiKey.ShareAcknowledge,
  ApiKey.Metadata,
]);
/** A member gets each assignment only once, so it must not lose a topic that is merely unknown so far. */
const ASSIGNING: ReadonlySet<number> = new Set([
  ApiKey.ConsumerGroupHeartbeat,
  ApiKey.ShareGroupHeartbeat,
]);

export class GatewayAccess extends AccessControl {
  readonly #cluster: KnownCluster;

  constructor(options: AccessControlOptions, cluster: KnownCluster) {
    super(options);
    this.#cluster = cluster;
  }

  override handle(
    api: Handler,
    request: unknown,
    context: RequestContext,
    proceed: (request: unknown) => unknown,
  ): unknown {
    if (!this.isActive || WITHOUT_LOOKUPS.has(api.key))
      return super.handle(api, request, context, proceed);
    const decide = (asked: Fields): unknown =>
      super.handle(api, asked, context, (allowed) =>
        afterwards(proceed(allowed), (answer) =>
          this.#withKnownTopics({ api, request: allowed as Fields, context }, answer),
        ),
      );
    const missing = this.#cluster.missingIn(lookedUpIn(api, request as Fields));
    if (missing === undefined) return decide(request as Fields);
    // The records of a client are valid only during this call.
    const kept = copiedRecords(api.key, request as Fields);
    return this.#cluster.learn(missing).then(() => decide(kept));
  }

  /** Returns the answer when its topics are known. If the cluster cannot name them now, the client must ask again. */
  #withKnownTopics(call: Call, answer: Fields): unknown {
    const isAssigning = ASSIGNING.has(call.api.key);
    // All other answers have names, or only the ids of their request.
    if (!isAssigning && call.api.key !== ApiKey.OffsetFetch) return answer;
    const missing = this.#cluster.missingIn(idsIn(answer));
    if (missing === undefined) return answer;
    return this.#cluster.learn(missing).then((isAnswered) =>
      (isAssigning ? this.#cluster.missingIn(missing) === undefined : isAnswered)
        ? answer
        : refused(call, call.request, {
            errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
            errorMessage: 'the gateway does not know all topics of the group yet',
          }),
    );
  }
}

/** The rule of DeleteTopics also asks whether a name exists. */
const lookedUpIn = ({ key }: Handler, request: Fields): readonly TopicKey[] =>
  key === ApiKey.DeleteTopics
    ? [
        ...(request['topics'] as readonly Fields[]).map(keyOf),
        ...(request['topicNames'] as readonly string[]).map((name) => ({ name })),
      ]
    : idsIn(request);

/** The topics that a request or a response of any API names only by their ids. */
function idsIn(value: unknown): readonly TopicKey[] {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  if (!('topicId' in value)) return Object.values(value).flatMap(idsIn);
  const key = keyOf(value);
  return 'id' in key ? [key] : [];
}
