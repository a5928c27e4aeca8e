/** The secrets with which tests run the templates in production. */
export const passwordOf = (name: string): string => `the pässword of ${name}`;
export const ACCESS = {
  SECRET: 'a secret that only these tests know',
  USERS: ['ada', 'bob'].map((name) => `${name}:${passwordOf(name)}`).join(),
  INVITE_CODE: passwordOf('the team'),
  GUEST_CODE: passwordOf('the guests'),
  PASSWORD: passwordOf('the list'),
};
