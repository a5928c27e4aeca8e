/** The controls in which an operator types a draft. */
import { css, html } from 'lit';
import type { TemplateResult } from 'lit';
import { live } from 'lit/directives/live.js';
import type { Draft, Input } from './draft.ts';
import { cut, fieldOf } from './values.ts';

export const formStyles = css`
  :host {
    display: contents;
  }
  odradek-dialog {
    position: absolute;
  }
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 10px;
    overflow-wrap: anywhere;
  }
  label {
    grid-template-columns: minmax(0, 1fr);
  }
  input,
  select,
  textarea {
    font-weight: 400;
  }
  .field {
    grid-template-columns: 30% minmax(0, 1fr);
    align-items: start;
  }
  .field > span {
    line-height: 1.2;
  }
  .field .hint {
    display: block;
  }
  .field textarea {
    max-height: 160px;
    field-sizing: content;
  }
  textarea.text {
    font: var(--normal) / 1.45 var(--sans);
  }
  footer {
    position: sticky;
    bottom: 0;
    display: grid;
    gap: 8px;
    margin-bottom: -10px;
    padding-bottom: 10px;
    background: var(--raised);
  }
  footer .bar {
    justify-content: flex-end;
  }
  .problem {
    margin: 0;
  }
`;

export const typedIn = (event: Event): string => (event.target as HTMLInputElement).value;

function control(
  input: Input,
  isNull: boolean,
  isFirst: boolean,
  onInput: (event: Event) => void,
): TemplateResult {
  const text = input.typed ?? input.initial;
  if (input.control === 'choice')
    return html`<select name="choice" ?autofocus=${isFirst} @change=${onInput}>
      <option value="" .selected=${live(text === '')}>Not set</option>
      ${input.choices.map((choice) => {
        const json = JSON.stringify(choice);
        return html`<option value=${json} .selected=${live(json === text)}>
          ${typeof choice === 'string' ? choice : json}
        </option>`;
      })}
    </select>`;
  if (input.control === 'number')
    return html`<input
      autocomplete="off"
      ?autofocus=${isFirst}
      .value=${text}
      @input=${onInput}
    />`;
  const example =
    input.control === 'json' ? 'JSON' : input.field.kind === 'date' ? '2026-12-31T12:00:00Z' : '';
  return html`<textarea
    class=${input.control}
    rows=${text.length > 40 ? 3 : 1}
    spellcheck="false"
    placeholder=${isNull && input.typed === undefined ? 'null' : example}
    ?autofocus=${isFirst}
    .value=${text}
    @input=${onInput}
  ></textarea>`;
}

/** The field `focused` gets the focus when the dialog opens. */
export function draftForm(
  draft: Draft,
  focused: string | undefined,
  change: (draft: Draft) => void,
): TemplateResult | TemplateResult[] {
  if (draft.mode === 'json')
    return html`<textarea
      aria-label="Value as JSON"
      rows="16"
      spellcheck="false"
      autofocus
      .value=${draft.text}
      @input=${(event: Event) => change({ mode: 'json', text: typedIn(event) })}
    ></textarea>`;
  return draft.inputs.map((input, at) => {
    const { name, kind, isOptional } = input.field;
    const onInput = (event: Event): void =>
      change({ ...draft, inputs: draft.inputs.with(at, { ...input, typed: typedIn(event) }) });
    return html`<label class="field">
      <span
        >${cut(name, 100)}
        <span class="hint"
          >${kind === 'unknown' ? 'any' : kind}${isOptional ? ', optional' : ''}</span
        ></span
      >
      ${control(input, fieldOf(draft.base, name) === null, focused === undefined ? at === 0 : name === focused, onInput)}
    </label>`;
  });
}
