/** Reads the environment. README.md lists the variables. */
import * as z from 'zod';
import { refuseToStart } from '../../common/startup.js';

const Variables = z.object({
  HOST: z.string().default('127.0.0.1'),
  PORT: z.coerce.number().int().min(1).max(65_535).default(3000),
  ORIGIN: z
    .url({ protocol: /^https?$/ })
    .transform((url) => new URL(url).origin)
    .optional(),
  PROXIES: z.coerce.number().int().min(0).default(0),
  DATA_DIR: z.string().optional(),
  DATABASE_URL: z.string().optional(),
  SECRET: z.string().default('a secret that is only for development'),
  GUEST_CODE: z.string().default('guest'),
});

const InDevelopment = Variables.refine(
  ({ HOST, ORIGIN }) => ['127.0.0.1', 'localhost'].includes(HOST) && ORIGIN === undefined,
  'anybody can sign up in development: with this HOST or ORIGIN, use `npm start`',
);

const InProduction = Variables.extend({
  SECRET: z.string('set SECRET to at least 32 random characters').min(32),
  INVITE_CODE: z
    .string('set INVITE_CODE to at least 12 characters, which your team needs to sign up')
    .min(12),
  GUEST_CODE: z.string().min(12).optional(),
}).refine((it) => it.GUEST_CODE !== it.INVITE_CODE, 'GUEST_CODE must differ from INVITE_CODE');

export interface Settings extends Omit<z.infer<typeof Variables>, 'GUEST_CODE'> {
  readonly isDevelopment: boolean;
  readonly INVITE_CODE?: string;
  readonly GUEST_CODE?: string | undefined;
}

export function settingsOf(environment: NodeJS.ProcessEnv, isDevelopment: boolean): Settings {
  const given = Object.fromEntries(Object.entries(environment).filter(([, value]) => value));
  const { data, error } = (isDevelopment ? InDevelopment : InProduction).safeParse(given);
  if (error) return refuseToStart(`the environment is invalid\n${z.prettifyError(error)}`);
  return { ...data, isDevelopment };
}
