import type { Command } from 'commander';
import { collect, port } from '../../arguments/arguments.ts';
import { withConnectOptions } from '../../connection/connect-options.ts';
import type { GatewayOptions } from './gateway.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { appOption, logLevelOption } from '../shared-options.ts';

const HELP = `
A gateway is a proxy for clients that run in web pages. They connect to it over WebSocket, and it passes
their requests to Apache Kafka, or to any other cluster that speaks Kafka's protocol. It stores
nothing, so you can start several gateways and give the clients the addresses of all of them.

Options such as --user say how the gateway itself logs in to the cluster. To configure the gateway's
listeners, its limits and how clients log in to it, use --config or --set. The keys are the same as for
a broker (docs/reference/configuration.md).

With --app, pages reach only the app's rooms at /bus. To offer Kafka's protocol over WebSocket too, add
--set odradek.websocket.rooms.only=false (docs/guides/rooms-servers.md).
Gateways of one app share its partitions if they have odradek.rooms.peers.port and the same
ODRADEK_ROOMS_PEERS_SECRET.

Examples:
  odradek gateway --brokers kafka-1:9092,kafka-2:9092
  odradek gateway --brokers kafka-1:9092 --host 0.0.0.0 --http-port 8080
  odradek gateway --brokers kafka-1:9092 --app app.js --data-dir store
  odradek gateway --command-config client.properties --config gateway.properties
`;

export function addGatewayCommand(program: Command, world: World, action: Action): void {
  withConnectOptions(program.command('gateway'))
    .description('run a proxy that connects browser clients to another Kafka cluster')
    .option(
      '--http-port <n>',
      'port of HTTP and WebSocket; 0 takes a free port (default: 9094)',
      port,
    )
    .option('-p, --port <n>', "also serve Kafka's protocol over TCP at this port", port)
    .option(
      '--host <address>',
      'address to listen on; 0.0.0.0 for all interfaces (default: 127.0.0.1)',
    )
    .addOption(appOption())
    .option(
      '-d, --data-dir <folder>',
      'with --app: folder for the store of the rooms (default: a temporary one)',
    )
    .option(
      '--forward-logins',
      "use each client's own password (PLAIN) or token (OAUTHBEARER) to log in to the cluster for that client",
    )
    .option('--acls <file>', 'access rules for clients, as `odradek acl list --json` prints them')
    .option(
      '--pause <topic,...>',
      'topics to pause while you move them to another cluster (* in a name matches any text). Clients cannot write to a paused topic, and consumer groups stop reading it',
    )
    .option('-c, --config <file>', 'configuration file of the gateway; repeatable', collect)
    .option('-s, --set <key=value>', 'set one configuration key; repeatable', collect)
    .addOption(logLevelOption())
    .option('-q, --quiet', 'print no addresses, and log only warnings and errors')
    .option('--json', 'print the addresses as one line of JSON')
    .addHelpText('after', HELP)
    .action((options: GatewayOptions) =>
      action(async () => (await import('./gateway.ts')).gateway(options, world)),
    );
}
