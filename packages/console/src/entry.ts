/**
 * The entry point `odradek/console`. Its types describe the element without those of the library `lit`, which an
 * application does not install.
 */
import type { Bus } from '@odradek/client';
import { defineConsole as define, openConsole as open } from './open-console.ts';
import type { Navigation } from './routing/navigation.ts';

export { navigateByHash, navigateInMemory } from './routing/navigation.ts';
export type { Navigation } from './routing/navigation.ts';

/** The custom element `<odradek-console>`. */
export interface ConsoleElement extends HTMLElement {
  /** The client that is connected to the cluster. Until it is set, the console shows that it is connecting. */
  bus: Bus | undefined;
  /** Stores the current place in the console. The default does not change the page's address. */
  navigation: Navigation;
  /** An address such as "127.0.0.1:9092", for the commands that the console suggests. */
  kafkaAddress: string | undefined;
}

export interface OpenConsoleOptions {
  /** WebSocket listeners of the brokers, such as "127.0.0.1:9094". */
  readonly brokers: string;
  /** The parent of the new element. The default is the document's body. */
  readonly into?: Element;
  /** The default is a navigation that does not change the page's address. */
  readonly navigation?: Navigation;
}

/**
 * Registers the element `<odradek-console>`. Set its property `bus` to a client. Further calls do nothing.
 *
 * @example
 * ```js
 * import { connect } from 'odradek';
 * import { defineConsole } from 'odradek/console';
 *
 * defineConsole();
 * const element = document.createElement('odradek-console');
 * element.bus = await connect({ brokers: '127.0.0.1:9094' });
 * document.body.append(element);
 * ```
 */
export const defineConsole: () => void = define;

/**
 * Adds a console with a client of its own to the page. If the brokers require a login, it shows a form first. While no
 * broker can be reached, it shows the state of the connection, and connects as soon as it can.
 */
export const openConsole: (options: OpenConsoleOptions) => ConsoleElement = open;
