/** A person who uses the team chat in a tab. */
import type { Tab, TabBrowser } from '../../support/tab-browsers.ts';
import { until } from '../../support/until.ts';
import { passwordOf } from '../../support/template-access.ts';

/** What the page shows. Messages and tasks that are not sent yet end with "?". */
export interface Screen {
  readonly signIn: string;
  readonly status: string;
  readonly rooms: readonly string[];
  readonly messages: readonly string[];
  readonly others: string;
  /** With "+" in front if they are done. */
  readonly tasks: readonly string[];
  readonly refusal: string;
  readonly note: string;
}

let tabCount = 0;

export class Person {
  readonly #tab: Tab;

  private constructor(tab: Tab) {
    this.#tab = tab;
  }

  /** Opens a tab. With a name, signs in. */
  static async open(browser: TabBrowser, origin: string, name?: string): Promise<Person> {
    const person = new Person(await browser.open(`${origin}/?tab=${++tabCount}`));
    if (name !== undefined) await person.signsIn(name);
    await person.#waitsFor('nav');
    return person;
  }

  async signsIn(name: string): Promise<void> {
    await this.#waitsFor('[name=password]');
    await this.#tab.evaluate(
      (values) => {
        const form = document.querySelector('form')!;
        form.querySelectorAll('input').forEach((input, index) => (input.value = values[index]!));
        form.requestSubmit();
      },
      [name, passwordOf(name)],
    );
  }

  async opens(room: string): Promise<void> {
    await this.clicks(room);
    await until(
      async () =>
        (await this.#tab.evaluate(() => document.querySelector('h1')!.textContent)) === room,
    );
  }

  async enters(label: string, ...texts: readonly string[]): Promise<void> {
    await this.#waitsFor(`[aria-label="${label}"]`);
    await this.#tab.evaluate(
      ([name, all]) => {
        const input = document.querySelector<HTMLInputElement>(`[aria-label="${name}"]`)!;
        for (const text of all) {
          input.value = text;
          input.form!.requestSubmit();
        }
      },
      [label, texts] as const,
    );
  }

  types(text: string): Promise<void> {
    return this.#tab.evaluate((typed) => {
      const input = document.querySelector<HTMLInputElement>('[aria-label=Message]')!;
      input.value = typed;
      input.dispatchEvent(new Event('input', { bubbles: true }));
    }, text);
  }

  /** Pastes into the shared note. Unlike keys, this also works in a tab without the focus. */
  async notes(text: string, at: 'start' | 'end' = 'end'): Promise<void> {
    await this.#waitsFor('.cm-content');
    await this.#tab.evaluate(
      ([pasted, key]) => {
        const editor = document.querySelector('.cm-content')!;
        const modifier = navigator.platform.startsWith('Mac')
          ? { metaKey: true }
          : { ctrlKey: true };
        editor.dispatchEvent(new KeyboardEvent('keydown', { key, ...modifier, bubbles: true }));
        const clipboardData = { getData: () => pasted };
        editor.dispatchEvent(
          Object.assign(new Event('paste', { bubbles: true }), { clipboardData }),
        );
      },
      [text, at === 'start' ? 'Home' : 'End'] as const,
    );
  }

  /** Clicks on the link, button or task whose text begins so, as soon as there is one. */
  clicks(text: string): Promise<void> {
    return until(() =>
      this.#tab.evaluate((wanted) => {
        const all = [...document.querySelectorAll<HTMLElement>('a, button, label')];
        const found = all.find((each) => each.textContent.startsWith(wanted));
        found?.click();
        return found !== undefined;
      }, text),
    );
  }

  sees(): Promise<Screen> {
    return this.#tab.evaluate(() => {
      const texts = (selector: string, parent: ParentNode = document): string[] =>
        [...parent.querySelectorAll(selector)].map((each) => each.textContent.trim());
      const items = (selector: string): string[] =>
        [...document.querySelectorAll(selector)].map(
          (each) =>
            `${each.querySelector(':checked') ? '+' : ''}${texts('b, .text, small', each).join(' ')}${each.querySelector('.unsent') ? '?' : ''}`,
        );
      return {
        signIn: texts('.welcome .muted').join(),
        status: texts('output').join(),
        rooms: texts('nav [aria-current]'),
        messages: items('.message'),
        others: texts('[aria-label=Chat] > small').join(),
        tasks: items('.task'),
        refusal: texts('[role=alert]').join(),
        note: [...document.querySelectorAll('.cm-line')]
          .flatMap((line) =>
            [...line.childNodes].filter((node) => node.nodeType === Node.TEXT_NODE),
          )
          .map((node) => node.textContent)
          .join(''),
      };
    });
  }

  /** Resolves when the page's files are stored for a start without a network. */
  isInstalled(): Promise<void> {
    return this.#tab.evaluate(() => navigator.serviceWorker.ready.then(() => {}));
  }

  /** The page asks before it deletes a refused write. */
  async signsOut(): Promise<void> {
    const { refusal } = await this.sees();
    await this.#waitsFor(refusal === '' ? 'dialog:not(:has(p))' : 'dialog p');
    await this.clicks('Sign out');
    if (refusal !== '') {
      await this.#waitsFor('dialog[open]');
      await this.clicks('Delete and sign out');
    }
    await this.#waitsFor('[name=password]');
  }

  closes(): Promise<void> {
    return this.#tab.close();
  }

  /** Also across a reload. */
  #waitsFor(selector: string): Promise<void> {
    return until(() =>
      this.#tab
        .evaluate((wanted) => document.querySelector(wanted) !== null, selector)
        .catch(() => false),
    );
  }
}
