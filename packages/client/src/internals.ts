/** For the packages that stand on the client, such as servers that send Produce and Fetch requests themselves. */
export { runningWorkOf } from './bus/running-work.ts';
export { configsOf } from './bus/topic-settings.ts';
export { createAsAllowed, isForbiddenSetting } from './admin/create-as-allowed.ts';
export { describeConfigsApi } from './admin/admin-api.ts';
export { removeMembers } from './admin/remove-members.ts';
export { featureLevel } from './cluster/feature-level.ts';
export { fetchApi, metadataApi, produceApi } from './cluster/api.ts';
export { Fetched } from './consumer/fetched.ts';
export { endsOfEpochs, lookUpOffsets } from './consumer/offset-lookup.ts';
export { prepareCodecs } from './records/codecs.ts';
export { isRetriable } from './errors/errors.ts';
export { abortable, backoffMs, pause, throwIfAborted, withRetries } from './errors/retry.ts';
export { AbortSource } from './support/abort-source.ts';
export { isFenced, mayRetryTransaction } from './transactions/transactional-id.ts';
export { validated } from './bus/schema.ts';
export { COPYING_MARK, MARKED_KEYS } from './move/while-copying.ts';
