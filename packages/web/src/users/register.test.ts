import { describe, expect, it } from 'vitest';
import { subjectOf } from '../credentials/token-claims.ts';
import { chooseStore, confirmStore, firstRegister, markErased, signOut } from './register.ts';
import type { ClosedReason, Register, Store, Visitor } from './register.ts';

/** The register of a bus with the name "app", and the decisions about it. */
class Browser {
  register: Register = firstRegister('app');
  #stores = 0;

  open(visitor: Partial<Visitor>): Store | undefined {
    const whole = { user: undefined, isNamed: false, hasCredentials: false, ...visitor };
    const [register, store] = chooseStore(this.register, whole, `app~${++this.#stores}`);
    this.register = register;
    return store;
  }

  named(user: string): Store {
    return this.open({ user, isNamed: true })!;
  }

  /** Without a user, `credentials` has not answered. */
  withToken(user?: string): Store | undefined {
    return this.open({ user, hasCredentials: true });
  }

  confirm(store: Store, user?: string): Store | ClosedReason {
    const [register, verdict] = confirmStore(this.register, store, { user, isNamed: false });
    this.register = register;
    return verdict;
  }
}

describe('the register of a bus', () => {
  it('gives what was stored without a user to the first user, and to nobody else', () => {
    const browser = new Browser();
    const unowned = browser.withToken()!;
    expect(browser.confirm(unowned, 'alice')).toEqual({ storageName: 'app', user: 'alice' });
    // A second tab has opened the store before it had an owner.
    expect(browser.confirm(unowned, 'bob')).toBe('otherUser');
    expect(browser.named('bob').storageName).not.toBe('app');
    expect(browser.named('alice').storageName).toBe('app');
  });

  it('opens the store of the latest user while no token can be had', () => {
    const browser = new Browser();
    const alices = browser.withToken('alice')!;
    expect(browser.withToken()).toEqual(alices);
    expect(browser.confirm(alices, 'bob')).toBe('otherUser');
    expect(browser.withToken()).toEqual({ storageName: expect.stringContaining('~'), user: 'bob' });
  });

  it('never opens the store of a named user for a page without a user', () => {
    const browser = new Browser();
    const alices = browser.named('alice');
    expect(browser.withToken()).toBeUndefined();
    const guests = browser.open({})!;
    expect(guests.user).toBeUndefined();
    expect(browser.open({})).toEqual(guests);
    const names = [alices, guests, browser.named('bob')].map(({ storageName }) => storageName);
    expect(new Set(names).size).toBe(3);
  });

  it('forgets a user who signs out, and never uses the name of the store again', () => {
    const browser = new Browser();
    const [bobs, alices] = [browser.withToken('bob')!, browser.withToken('alice')!];
    browser.register = markErased(signOut(browser.register, alices), alices.storageName);
    expect(JSON.stringify(browser.register)).not.toContain('alice');
    expect(browser.withToken()).toBeUndefined();
    expect(browser.withToken('alice')!.storageName).not.toBe(alices.storageName);
    expect(browser.confirm(alices, 'alice')).toBe('signedOut');
    expect(browser.withToken('bob')).toEqual(bobs);
  });

  it('lists the store of an open tab again after the storage was cleared', () => {
    const browser = new Browser();
    const [alices, bobs] = [browser.named('alice'), browser.named('bob')];
    browser.register = firstRegister('app');
    expect(browser.confirm(bobs)).toEqual(bobs);
    expect(browser.named('bob')).toEqual(bobs);

    browser.register = firstRegister('app');
    expect(browser.named('carol').storageName).toBe(alices.storageName);
    expect(browser.confirm(alices)).toBe('otherUser');
  });

  it('remembers a limited number of erased stores, and all that are not erased', () => {
    const browser = new Browser();
    browser.register = signOut(browser.register, browser.named('alice'));
    for (let n = 0; n < 150; n++) {
      const store = browser.named('bob');
      browser.register = markErased(signOut(browser.register, store), store.storageName);
    }
    expect(browser.register.signedOut).toHaveLength(101);
    expect(browser.register.signedOut[0]).toEqual({ storageName: 'app', isErased: false });
  });
});

it('reads the user of a token in any alphabet, and none from other text', () => {
  const bytes = new TextEncoder().encode(JSON.stringify({ sub: 'Zoë 山田' }));
  const payload = btoa(String.fromCharCode(...bytes)).replaceAll(/[+/=]/g, (it) =>
    it === '+' ? '-' : it === '/' ? '_' : '',
  );
  expect(subjectOf(`header.${payload}.signature`)).toBe('Zoë 山田');
  expect(subjectOf('<html>Please sign in.</html>')).toBeUndefined();
});
