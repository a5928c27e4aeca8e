/** Something is wrong with the topics or the hosts of durable actors. The message says what. */
export class ActorError extends Error {
  override readonly name: string = 'ActorError';
}

/** The machine has thrown, or its step could not be stored. The actor is as it was before the event. */
export class EventSetAside extends ActorError {
  override readonly name: string = 'EventSetAside';
}

/** `create` has found an actor with this id, and has changed nothing. */
export class ActorExists extends ActorError {
  override readonly name: string = 'ActorExists';
}
