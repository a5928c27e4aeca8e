import { useState, useTransition, type ComponentProps, type ReactNode } from 'react';
import { NAME_LENGTH_MAX } from '../../shared/topics.ts';
import { Brand } from '../shell/brand.tsx';
import { messageOf } from '../shell/problem.ts';
import { signIn, signUp } from './session.ts';

export function SignIn({ onDone }: { onDone?: () => void }): ReactNode {
  const [isNew, setNew] = useState(false);
  const [problem, setProblem] = useState<string>();
  const [isBusy, start] = useTransition();

  async function submit(form: FormData): Promise<void> {
    const field = (name: string): string => String(form.get(name) ?? '');
    const login = { email: field('email'), password: field('password') };
    try {
      await (isNew ? signUp(login, field('name').trim(), field('code').trim()) : signIn(login));
      onDone?.();
    } catch (error) {
      setProblem(messageOf(error));
    }
  }

  return (
    <form
      className="panel stack"
      onSubmit={(event) => {
        event.preventDefault();
        start(() => submit(new FormData(event.currentTarget)));
      }}
    >
      <Brand />
      <h1>{isNew ? 'Join your team' : 'Sign in'}</h1>
      <p className="muted">Plan your work together, online or offline.</p>
      {isNew && (
        <Field label="Name" name="name" autoComplete="name" maxLength={NAME_LENGTH_MAX} autoFocus />
      )}
      <Field label="Email" name="email" type="email" autoComplete="username" />
      <Field
        label="Password"
        name="password"
        type="password"
        minLength={8}
        autoComplete={isNew ? 'new-password' : 'current-password'}
      />
      {isNew && (
        <Field
          label="Invite code"
          name="code"
          autoComplete="off"
          required={import.meta.env.PROD}
          placeholder={import.meta.env.PROD ? undefined : 'None, or “guest”'}
        />
      )}
      {problem && (
        <p className="error" role="alert">
          {problem}
        </p>
      )}
      <button className="primary" disabled={isBusy}>
        {isNew ? 'Create account' : 'Sign in'}
      </button>
      <button
        type="button"
        className="quiet"
        onClick={() => {
          setNew(!isNew);
          setProblem(undefined);
        }}
      >
        {isNew ? 'I have an account' : 'New here? Create an account'}
      </button>
    </form>
  );
}

function Field({ label, ...input }: { label: string } & ComponentProps<'input'>): ReactNode {
  return (
    <label className="field">
      <span>{label}</span>
      <input required {...input} />
    </label>
  );
}
