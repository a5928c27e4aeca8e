/** The folders in the brokers' data folders that no erasure reaches. */
export interface BrokersCopies {
  readonly copies: readonly string[];
  /** The ids of the brokers that may have further ones. */
  readonly silentBrokers: readonly number[];
}
