// The parameters that look like options, and that scripts/options.test.mjs does not try. Each entry has a reason, and a
// pattern for the parameter's name or for its type.
export const EXEMPTIONS = [
  {
    reason: 'Odradek has made the object, and a program only passes it on',
    type: /^(Topic|YjsTopic|Table|Queryable|Mutation|Preloaded|RefusedLetter|HostBus|Connection)$/,
  },
  {
    reason: "the object is the program's own, and may have any further keys",
    type: /^(User|ClientHost|SqliteConnection|Statement|SocketFactoryArgs|OffsetToCommit)$/,
  },
  {
    reason: 'it names an event, so a program may pass a whole one, with all its keys',
    name: /^rooms: ServerRoom\.(edit|erase|remove) 1$/,
  },
  {
    reason: 'the constructor of an error must not throw another error',
    type: /^(ClientErrorOptions|ErrorPlace|FileErrorOptions)$/,
  },
  {
    reason: 'the program implements the function, and Odradek calls it',
    name: /: (\w+Options|BacklogListener|Clock|CopyListener|MatchedRules|Navigation|ObjectState|R2BucketLike|RowFormat|StateBus|StorageTransaction)\./,
  },
  {
    reason: 'only Odradek calls it, after a public function has checked the options',
    name: /: (new (BrokerConnection|ClusterBroker|Consumption|Outbox|QueueMessage|TabBus) |TabBus\.open |(BridgePort|LocalBroker|SharedSender|SourceLog|TopicCreator|Uplink)\.)/,
  },
  {
    reason: 'it checks its options, but only a browser can make its object',
    name: /^web: (EmbeddedBroker\.connect|SharedBroker\.want) /,
  },
  {
    reason: 'it needs a browser or workerd, and only calls a method that is tried in Node',
    name: /: (EdgeRoom\.members|EdgeRooms\.(eraseAuthor|listRooms|recheck)|Published\.settled|TabBus\.(publish 1|signOut))\b/,
  },
];
