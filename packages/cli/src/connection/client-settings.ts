/**
 * Re-exports the functions that read security settings and Kafka's properties files. Commands import this module on
 * demand, because it also loads the broker's configuration code, which most commands do not need.
 */
export { exposuresIn, inlineFiles, parseProperties, readClientSecurity } from '@odradek/node';
