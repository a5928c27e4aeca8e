/**
 * Exports Odradek's web console as a custom element that any page can embed. Call `defineConsole()` to register
 * `<odradek-console>`, and set the element's `bus` property to a client that is connected to the cluster:
 *
 *     defineConsole();
 *     const element = document.createElement('odradek-console');
 *     element.bus = await connect({ host: createBrowserClientHost(), brokers: '127.0.0.1:9094' });
 *     document.body.append(element);
 */
import { ConsoleElement } from './shell/console.ts';
import { define } from './shell/view.ts';

export { ConsoleElement };
export { navigateByHash, navigateInMemory } from './routing/navigation.ts';
export type { Navigation } from './routing/navigation.ts';

export const defineConsole = (): void => define(ConsoleElement);

declare global {
  interface HTMLElementTagNameMap {
    'odradek-console': ConsoleElement;
  }
}
