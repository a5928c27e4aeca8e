import { blobStoreContract } from '@odradek/storage/blobs/contract';
import { createR2BlobStore } from '@odradek/storage/blobs/r2';
import { defineObject, route } from 'odradek/edge';
import { countsOf } from '../../edge/workers/watched.js';
import { appWith } from './app.ts';

const KEYS_PER_CALL = 4;

export class Tenant extends defineObject((env, { tenant }) => ({
  app: appWith(tenant === 'hasty' ? { limits: { unusedFileMs: 1000 } } : {}),
  ...(tenant !== 'forgetful' && { bucket: env.FILES }),
  sleepAfterMs: 200,
})) {
  deleteRoom() {
    return this.odradek.room('album/1').delete();
  }
}

const actions = {
  contract: (env, at) =>
    blobStoreContract[at].run(createR2BlobStore(env[`EMPTY_${at}`], KEYS_PER_CALL)),
  delete: (env, tenant) => env.TENANTS.getByName(tenant).deleteRoom(),
  isAsleep: async (_, tenant) => countsOf(tenant).timers === 0,
  async keys(env, tenant) {
    const { objects } = await env.FILES.list({ prefix: `${env.TENANTS.idFromName(tenant)}/app-` });
    return objects.map(({ key }) => key);
  },
};

export default {
  fetch(request, env) {
    const [, action, argument] = new URL(request.url).pathname.split('/');
    return (
      route(request, env.TENANTS, { tenant: ({ headers }) => headers.get('x-tenant') }) ??
      actions[action](env, argument).then(
        (result = 'done') => Response.json(result),
        (error) => Response.json(String(error)),
      )
    );
  },
};
