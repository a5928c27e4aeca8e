/** What a person does in the tracker's page. */
import type { Locator, Page } from 'playwright-core';
import { ACCESS, passwordOf } from '../support/template-access.ts';

export class Teammate {
  readonly page: Page;
  readonly name: string;
  /** The open issue. */
  readonly panel: Locator;

  constructor(page: Page, name: string) {
    [this.page, this.name, this.panel] = [page, name, page.locator('dialog.issue')];
  }

  async signUp(url: string, code = ACCESS.INVITE_CODE): Promise<this> {
    await this.page.goto(url);
    await this.click('New here? Create an account');
    await this.field('Name').fill(this.name);
    await this.field('Invite code').fill(code);
    await this.signIn();
    await this.isSynced();
    await this.page.evaluate('navigator.serviceWorker.ready');
    return this;
  }

  async signIn(password = passwordOf(this.name)): Promise<void> {
    await this.field('Email').fill(`${this.name}@example.org`);
    await this.page.getByLabel('Password').fill(password);
    await this.page.locator('form .primary').click();
  }

  field(name: string): Locator {
    return this.page.getByRole('textbox', { name, exact: true });
  }

  click(name: string): Promise<void> {
    return this.page.getByRole('button', { name, exact: true }).click();
  }

  sees(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).first().waitFor();
  }

  isSynced(): Promise<void> {
    return this.page
      .locator('.status', { hasText: /^Online$/ })
      .first()
      .waitFor();
  }

  goTo(view: string): Promise<void> {
    return this.page.getByRole('navigation').getByRole('link', { name: view }).click();
  }

  column(name: string): Locator {
    return this.page.getByRole('region', { name });
  }

  card(title: string): Locator {
    return this.page.locator('.card', { hasText: title });
  }

  /** The numbers and titles of the cards, for each column from top to bottom. */
  board(): Promise<string[][]> {
    return this.page.evaluate(`[...document.querySelectorAll('.column')].map((column) =>
      [...column.querySelectorAll('.card')].map((card) =>
        card.querySelector('.number').textContent + ' ' + card.querySelector('a').textContent))`);
  }

  async add(column: string, ...titles: readonly string[]): Promise<void> {
    await this.click(`Add to ${column}`);
    for (const title of titles) {
      await this.field('Title').fill(title);
      await this.page.keyboard.press('Enter');
      await this.card(title).waitFor();
    }
    await this.page.keyboard.press('Escape');
  }

  async press(title: string, ...keys: readonly string[]): Promise<void> {
    await this.card(title).getByRole('link').focus();
    for (const key of keys) await this.page.keyboard.press(key);
  }

  async vote(title: string): Promise<void> {
    await this.card(title).getByRole('button').click();
    await this.card(title).getByRole('button', { pressed: true }).waitFor();
  }

  async open(title: string): Promise<void> {
    await this.card(title).getByRole('link').click();
    await this.field('Description').waitFor();
  }

  async close(): Promise<void> {
    await this.page.keyboard.press('Escape');
    await this.panel.waitFor({ state: 'detached' });
  }

  async choose(name: string, label: string): Promise<void> {
    await this.panel.getByRole('combobox', { name }).selectOption({ label });
  }

  /** Of the open issue. */
  async label(...labels: readonly string[]): Promise<void> {
    for (const label of labels) {
      await this.panel.getByLabel('New label').fill(label);
      await this.page.keyboard.press('Enter');
      await this.panel.getByRole('button', { name: `Remove ${label}` }).waitFor();
    }
  }

  async filter(name: string, label: string): Promise<void> {
    const bar = this.page.getByRole('group', { name: 'Filters' });
    await bar.getByRole('combobox', { name }).selectOption({ label });
  }

  search(text: string): Promise<void> {
    return this.page.getByRole('searchbox').fill(text);
  }

  /** The numbers in the heads of the columns. */
  counts(): Promise<number[]> {
    return this.page
      .locator('.count')
      .allTextContents()
      .then((texts) => texts.map(Number));
  }

  /** Brings a new picture of this width into the field for a comment. */
  async addImage(
    how: 'paste' | 'drop',
    name: string,
    width: number,
    type = 'image/png',
  ): Promise<void> {
    await this.page.evaluate(`(async ([how, name, width, type]) => {
      const canvas = new OffscreenCanvas(width, 200);
      const pen = canvas.getContext('2d');
      for (let x = 0; x < width; x += 20) {
        pen.fillStyle = 'hsl(' + (x + width) + ' 60% 60%)';
        pen.fillRect(x, 0, 20, 200);
      }
      const data = new DataTransfer();
      data.items.add(new File([await canvas.convertToBlob()], name, { type }));
      const init = { bubbles: true, cancelable: true, clipboardData: data, dataTransfer: data };
      const event = how === 'paste' ? new ClipboardEvent(how, init) : new DragEvent(how, init);
      document.querySelector('[aria-label="New comment"]').dispatchEvent(event);
    })(${JSON.stringify([how, name, width, type])})`);
  }

  /** The widths of the pictures that the browser has decoded. */
  imageWidths(within: '.comment' | '.composer'): Promise<number[]> {
    return this.page.evaluate(
      `[...document.querySelectorAll('${within} img')].map((it) => it.naturalWidth)`,
    );
  }

  async comment(text: string): Promise<void> {
    await this.field('New comment').fill(text);
    await this.click('Comment');
    await this.panel.locator('.comment', { hasText: text }).waitFor();
  }
}
