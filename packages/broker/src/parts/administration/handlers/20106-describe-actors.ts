/**
 * DescribeActors: an API for inspecting a broker. Kafka does not have this API. The main parts of a broker run as
 * XState state machines (actors), and the response reports the current state of each. A client can also ask for the
 * structure of one state machine.
 */
import { describeActorsRequest, describeActorsResponse } from '@odradek/protocol';
import { describeActors as answer } from '../describe-actors.ts';
import { handler } from '../../../handlers/handler.ts';

export const describeActors = handler({
  name: 'DescribeActors',
  request: describeActorsRequest,
  response: describeActorsResponse,
  versions: [0, 0],
  notes:
    'The main parts of a broker run as state machines (actors). Returns the current state of each actor in the broker that receives the request. The broker keeps no history.',
  handle: (broker, request) => answer(broker.actors(), request),
});
