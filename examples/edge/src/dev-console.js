// The console's page. Its bundle is not written to public/, because a deployment uploads that folder.
import { connect, createClientHost } from 'odradek';
import { defineConsole, navigateByHash } from 'odradek/console';

defineConsole();
const element = document.createElement('odradek-console');
element.navigation = navigateByHash(window);
if (location.hash === '') element.navigation.go('/data', { replace: true });
document.body.append(element);

// A Durable Object does not know its own address, so every connection goes to the address of this page.
const host = createClientHost();
const here = { host: location.hostname, port: Number(location.port) };
element.bus = await connect({
  brokers: location.host,
  host: { ...host, dial: (_, signal) => host.dial(here, signal) },
});
