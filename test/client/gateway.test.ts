import { tcpEnvironment } from './environments.ts';
import { gatewayEnvironment } from './gateway-environment.ts';
import { clientSuite } from './suite/index.ts';

clientSuite(gatewayEnvironment(tcpEnvironment()), 'short');
