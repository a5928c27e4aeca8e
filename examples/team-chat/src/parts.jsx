import { MessagesSquare } from 'lucide-react';
import { useState } from 'react';

/** @param {string} name */
export const hueOf = (name) =>
  [...name].reduce((hue, letter) => (hue * 31 + letter.charCodeAt(0)) % 360, 0);

/** @param {{ name: string }} props */
export function Avatar({ name }) {
  const style = /** @type {import('react').CSSProperties} */ ({ '--hue': hueOf(name) });
  return (
    <span className="avatar" style={style} title={name} aria-hidden>
      {name.slice(0, 2).toUpperCase()}
    </span>
  );
}

export const Brand = () => (
  <p className="brand">
    <MessagesSquare /> Team chat
  </p>
);

export const Unsent = () => <span className="unsent">Unsent</span>;

/**
 * A field with a button. If `onEnter` fails, the text stays.
 * @param {{ label: string, onEnter: (text: string) => unknown } & import('react').ComponentProps<'input'>} props
 */
export function Entry({ label, onEnter, children, ...props }) {
  const [failure, setFailure] = useState('');
  /** @param {import('react').SyntheticEvent<HTMLFormElement>} event */
  async function enter(event) {
    event.preventDefault();
    const input = event.currentTarget.querySelector('input');
    const text = input.value;
    input.value = '';
    setFailure('');
    try {
      await onEnter(text);
    } catch (error) {
      input.value = text + input.value;
      setFailure(error.message);
    }
  }
  return (
    <form className="entry" onSubmit={enter}>
      <div className="row">
        <input
          className="grow"
          aria-label={label}
          placeholder={label}
          autoComplete="off"
          required
          maxLength={4000}
          {...props}
        />
        {children}
      </div>
      {failure && (
        <p className="error" role="alert">
          Not saved: {failure}
        </p>
      )}
    </form>
  );
}
