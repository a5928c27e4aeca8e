/**
 * Lets a node send a request to itself, for example when it needs to call the controller and holds that role itself.
 * The same code handles these local requests and the ones from other nodes.
 */
import { joinedCopy } from '@odradek/ports/joined';
import { decode, encode, type Body, type Input, type Message } from '@odradek/protocol';
import type { Hello } from './peers/hello.ts';
import type { AnswerPeer } from './peers/peer-channel.ts';
import type { PeerApi } from '../../membership/peer-requests.ts';

export type AskHere = <Request extends Message, Response extends Message>(
  api: PeerApi<Request, Response>,
  body: Input<Request>,
) => Promise<Body<Response>>;

export const askingHere =
  (answer: AnswerPeer, self: () => Hello): AskHere =>
  async <Request extends Message, Response extends Message>(
    { request, response, version }: PeerApi<Request, Response>,
    body: Input<Request>,
  ): Promise<Body<Response>> => {
    const asked = {
      apiKey: request.info.key!,
      apiVersion: version,
      body: joinedCopy(encode(request, version, body as never)),
    };
    const answered = await answer(self(), asked);
    return decode(response, version, joinedCopy(answered)) as Body<Response>;
  };
