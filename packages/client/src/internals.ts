/** For servers that stand on the client, and send Produce and Fetch requests themselves. */
export { configsOf } from './bus/topic-settings.ts';
export { fetchApi, produceApi } from './cluster/api.ts';
export { Fetched } from './consumer/fetched.ts';
export { lookUpOffsets } from './consumer/offset-lookup.ts';
export { prepareCodecs } from './records/codecs.ts';
