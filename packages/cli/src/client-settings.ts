/**
 * Exports functions that read security settings and Kafka's properties files. Importing this module also loads the code
 * for the broker's configuration. Most commands do not need that code. So a command imports this module only when the
 * command needs one of the functions.
 */
export {
  inlineFiles,
  OPEN_LISTENERS_ADVICE,
  openListenersIn,
  parseProperties,
  readClientSecurity,
} from '@odradek/node';
