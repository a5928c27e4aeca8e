/** The settings with which the servers of an app share its rooms and keep its files. Apache Kafka does not have these settings. */
import { atLeast, between, boolean, int, long, password, string } from '../key.ts';

export const roomsKeys = {
  'odradek.rooms.peers.port': int(null, {
    valid: between(0, 65_535),
    doc: "Port for the app's other servers. Servers that have one share the partitions, instead of each reading all. Port 0 selects a free port.",
  }),
  'odradek.rooms.peers.secret': password({
    doc: 'Required with odradek.rooms.peers.port: at least 32 characters, the same on all servers. It gives access to all rooms.',
  }),
  'odradek.rooms.peers.host': string('127.0.0.1', {
    doc: 'Address on which odradek.rooms.peers.port listens.',
  }),
  'odradek.rooms.peers.advertised.address': string(null, {
    doc: 'HOST or HOST:PORT at which the other servers reach this one. The default is where it listens.',
  }),
  'odradek.rooms.peers.tls': boolean(false, {
    doc: 'Whether the servers use TLS with each other. The keys ssl.* apply, also with the prefix listener.name.rooms_peers.',
  }),
  'odradek.rooms.peers.release': string(null, {
    doc: "Name of the app's release, such as its commit. Only servers with the same release share rooms. The default is a digest of the code files in the app's project, and of the environment variables, except for those that usually differ between servers.",
  }),
  'odradek.rooms.peers.standbys': int(1, {
    valid: between(0, 8),
    doc: "Number of servers that follow a partition besides its owner, to take over without reading it first. The highest of the servers' values applies.",
  }),
  'odradek.files.store': string(null, {
    doc: "Where the bytes of an app's files lie: a folder, or s3://BUCKET/PREFIX?region=REGION&endpoint=URL. Gateways and the brokers of a cluster need one that they share. The default is ~files in the data folder.",
  }),
  'odradek.files.store.adopt': boolean(false, {
    doc: 'Takes the store although the app has used another one, whose files are then missing. Set it for one start only.',
  }),
  'odradek.files.reserve.bytes': long(null, {
    valid: atLeast(0),
    doc: 'Space that files leave free on the disk of their folder. The default is a twentieth of the disk, between 8 MiB and 1 GiB.',
  }),
  'odradek.files.s3.access.key.id': password({
    doc: 'Id of the access key for S3. The default is AWS_ACCESS_KEY_ID.',
  }),
  'odradek.files.s3.secret.access.key': password({
    doc: 'Secret of the access key for S3. The default is AWS_SECRET_ACCESS_KEY.',
  }),
} as const;
