/**
 * Provides Odradek's web console as a single module. A web page can import this module without a build step:
 *
 *     <script type="module">
 *       import { openConsole } from './console.js';
 *       openConsole({ brokers: '127.0.0.1:9094' });
 *     </script>
 */
import { parseBrokers } from '@odradek/client';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { createBrowserClientHost } from '@odradek/web';
import { ConsoleElement, defineConsole } from './index.ts';
import type { Navigation } from './index.ts';
import { Session } from './sign-in/session.ts';

export * from './index.ts';

export interface OpenConsoleOptions {
  /** WebSocket listeners of the brokers, such as "127.0.0.1:9094". */
  readonly brokers: string;
  /** The parent of the new element. The default is the document's body. */
  readonly into?: Element;
  /** The default is a navigation that does not change the page's address. */
  readonly navigation?: Navigation;
  /** The path at which the server of this page offers the schemas of records. Only a broker does that. */
  readonly schemasPath?: string;
}

const CONSOLE_OPTIONS: OptionTable<OpenConsoleOptions> = {
  brokers: ['string', 'list'],
  into: 'object',
  navigation: 'object',
  schemasPath: 'string',
};

/**
 * Opens a console. If the brokers require a login, it shows a form first. While no broker can be reached, the console
 * shows the state of the connection. It connects as soon as it can.
 */
export const openConsole = (options: OpenConsoleOptions): ConsoleElement => {
  checkOptions('openConsole', options, CONSOLE_OPTIONS);
  const { brokers, into = document.body, navigation, schemasPath } = options;
  defineConsole();
  // Every view needs this code. The client would load it only after it has connected.
  void import('@odradek/client/admin-functions').catch(() => {});
  const element = document.createElement(ConsoleElement.tag) as ConsoleElement;
  if (navigation !== undefined) element.navigation = navigation;
  into.append(element);
  const session = new Session(
    element,
    createBrowserClientHost(),
    {
      bootstrap: parseBrokers(brokers),
      clientId: 'odradek-console',
      retry: { timeoutMs: RETRY_TIMEOUT_MS },
    },
    schemasPath,
  );
  void session.open();
  return element;
};

/** Short, so that the page shows an error after some seconds and not after minutes. */
const RETRY_TIMEOUT_MS = 8000;
