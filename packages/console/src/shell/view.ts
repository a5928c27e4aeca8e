/**
 * The base class of all views of the web console. Each view receives a route, which is its address within the console,
 * and a context. Views access the cluster only through the Odradek client in `context.bus`, so they work both with a
 * remote broker and with a broker that runs in the web page.
 */
import { LitElement } from 'lit';
import type { CSSResultGroup } from 'lit';
import type { Bus } from '@odradek/client';
import { base } from '../look/base.ts';
import { formatRoute } from '../routing/route.ts';
import type { Route } from '../routing/route.ts';

export interface ConsoleContext {
  readonly bus: Bus;
  /** An address such as "127.0.0.1:9092" for commands in a terminal. Undefined if no such address is known. */
  readonly kafkaAddress: string | undefined;
  readonly hrefOf: (place: string) => string;
  readonly go: (place: string, options?: { readonly replace?: boolean }) => void;
  /** Shows a message in a corner for some seconds. */
  readonly notify: (message: string, kind?: 'done' | 'failed') => void;
}

/**
 * An element class with its tag name and the elements that it uses in its templates. Importing the class does not
 * register it; `define` does.
 */
export interface ElementClass extends CustomElementConstructor {
  readonly tag: string;
  readonly uses?: readonly ElementClass[];
}

/**
 * Registers an element and the elements that it uses. A tag that is registered already is not changed, because a page
 * may have two consoles.
 */
export function define(element: ElementClass): void {
  if (customElements.get(element.tag) !== undefined) return;
  for (const used of element.uses ?? []) define(used);
  customElements.define(element.tag, element);
}

export abstract class View extends LitElement {
  static override styles: CSSResultGroup = [base];
  #context: ConsoleContext | undefined;
  #route: Route = { path: [], query: {} };

  get context(): ConsoleContext {
    if (this.#context === undefined) throw new Error(`${this.localName} has no context`);
    return this.#context;
  }

  set context(context: ConsoleContext) {
    this.#context = context;
    this.requestUpdate();
  }

  get route(): Route {
    return this.#route;
  }

  set route(route: Route) {
    this.#route = route;
    this.requestUpdate();
  }

  /** Moves the focus to the search field. Called for the key "/". */
  find(): void {
    this.renderRoot.querySelector<HTMLElement>('[data-search]')?.focus();
  }

  /** Moves the focus to the link in the next or previous row. Called for the keys j and k. */
  step(by: number): void {
    const rows = [...this.renderRoot.querySelectorAll('tbody tr')];
    const links = rows.flatMap((row) => row.querySelector('a') ?? []);
    const active = this.shadowRoot?.activeElement;
    const at = links.findIndex((link) => link === active);
    links[at < 0 ? 0 : Math.max(0, Math.min(links.length - 1, at + by))]?.focus();
  }

  /** Called for Escape if no dialog is open. */
  leave(): void {}

  /** Returns the `href` of a link to a place. */
  protected link(path: readonly string[], query?: Parameters<typeof formatRoute>[1]): string {
    return this.context.hrefOf(formatRoute(path, query));
  }
}
