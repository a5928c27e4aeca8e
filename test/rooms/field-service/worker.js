import { defineObject, route } from 'odradek/edge';
import { appOf } from './app.ts';

export class Firm extends defineObject(() => ({ app: appOf() })) {}

export default { fetch: (request, env) => route(request, env.FIRMS, { tenant: () => 'acme' }) };
