/**
 * The sign-in form of the web console. It passes the credentials to its `submit` callback and does not store them. Once
 * the user has signed in, the form is removed.
 */
import { LitElement, css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { messageOf } from '@odradek/client/errors';
import { noticeStyles } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import type { Login } from './login.ts';

export class SignInElement extends LitElement {
  static readonly tag = 'odradek-sign-in';
  static override properties = {
    kinds: { attribute: false },
    message: { attribute: false },
    kind: { state: true },
    isBusy: { state: true },
  };
  static override styles = [
    base,
    noticeStyles,
    css`
      form {
        display: grid;
        gap: 16px;
        width: min(360px, 100%);
        margin: clamp(8px, 9vh, 90px) auto;
        padding: 24px;
        border: 1px solid var(--line);
        border-radius: 10px;
        background: var(--surface);
      }
      fieldset {
        display: flex;
        flex-wrap: wrap;
        gap: 6px 18px;
        margin: 0;
        padding: 0;
        border: 0;
      }
      fieldset label {
        display: flex;
        align-items: center;
        gap: 6px;
      }
      input[type='radio'] {
        min-height: 0;
        margin: 0;
        accent-color: var(--accent-strong);
      }
      input:not([type='radio']) {
        width: 100%;
        min-height: 36px;
      }
      button {
        min-height: 36px;
      }
      .problem {
        margin: 0;
      }
      @media (max-width: 600px) {
        /* Phones zoom into fields with smaller text. */
        input:not([type='radio']) {
          font-size: 16px;
        }
      }
    `,
  ];
  /** The kinds of logins that the broker accepts. */
  declare kinds: readonly Login['kind'][];
  /** Why the user has to sign in again, or why the last attempt failed. */
  declare message: string | undefined;
  declare protected kind: Login['kind'] | undefined;
  declare protected isBusy: boolean;
  /** Signs in. Rejects with an error whose message is for the user. */
  submit: (login: Login) => Promise<void> = async () => {};
  /** Whether the browser encrypts the connection, or does not use a network. */
  isSecure = true;

  constructor() {
    super();
    this.kinds = [];
    this.isBusy = false;
  }

  override firstUpdated(): void {
    this.#firstField?.focus();
  }

  override render(): TemplateResult {
    const kind = this.kind ?? this.kinds[0];
    if (kind === undefined)
      return html`<div class="notice">
        <h1>Sign in</h1>
        <p>
          This listener only has mechanisms that the console does not support. Enable SCRAM-SHA-256,
          PLAIN or OAUTHBEARER in sasl.enabled.mechanisms.
        </p>
      </div>`;
    return html`<form aria-labelledby="heading" aria-busy=${this.isBusy} @submit=${this.#submitted}>
      <h1 id="heading">Sign in</h1>
      ${
        this.message === undefined
          ? nothing
          : html`<div class="problem" role="alert"><span>${this.message}</span></div>`
      }
      ${this.kinds.length > 1 ? this.#choice(kind) : nothing}
      ${kind === 'password' ? passwordFields : tokenField}
      ${
        this.isSecure
          ? nothing
          : html`<p class="hint">
              This connection is not encrypted: others in the network can read what you enter.
            </p>`
      }
      <button class="primary" ?disabled=${this.isBusy}>
        ${this.isBusy ? 'Signing in…' : 'Sign in'}
      </button>
    </form>`;
  }

  #choice(chosen: Login['kind']): TemplateResult {
    return html`<fieldset>
      <legend class="unseen">Sign in with</legend>
      ${this.kinds.map(
        (kind) =>
          html`<label>
            <input
              type="radio"
              name="kind"
              .checked=${kind === chosen}
              @change=${() => (this.kind = kind)}
            />
            ${kind === 'password' ? 'User and password' : 'Token'}
          </label>`,
      )}
    </fieldset>`;
  }

  get #firstField(): HTMLInputElement | null {
    return this.renderRoot.querySelector('input:not([type=radio])');
  }

  async #submitted(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (this.isBusy) return;
    const form = event.target as HTMLFormElement;
    const values = new FormData(form);
    const valueOf = (name: string): string => String(values.get(name) ?? '');
    const login: Login = values.has('token')
      ? { kind: 'token', token: valueOf('token').trim() }
      : { kind: 'password', username: valueOf('username'), password: valueOf('password') };
    this.isBusy = true;
    this.message = undefined;
    try {
      await this.submit(login);
      form.reset();
    } catch (error) {
      this.message = messageOf(error);
      this.isBusy = false;
      await this.updateComplete;
      const secret = form.querySelector<HTMLInputElement>('input[type=password]');
      secret?.focus();
      secret?.select();
    }
    this.isBusy = false;
  }
}

const passwordFields = html`
  <label>
    User
    <input
      name="username"
      autocomplete="username"
      autocapitalize="none"
      spellcheck="false"
      required
    />
  </label>
  <label>
    Password
    <input name="password" type="password" autocomplete="current-password" required />
  </label>
`;

const tokenField = html`<label>
  Token
  <input name="token" type="password" autocomplete="off" required />
  <span class="hint">A token of your identity provider. You sign in again when it has ended.</span>
</label>`;
