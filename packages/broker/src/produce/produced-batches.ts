/** Copies the record batches of a Produce request that has to wait before the broker can append them. */

/** The part of a Produce request that contains the batches. */
export interface Batches {
  readonly topicData: readonly {
    readonly partitionData: readonly { readonly records: Uint8Array | null }[];
  }[];
}

/** The copy is needed because the transport reuses the buffer of the request as soon as the handler returns. */
export const withCopiedRecords = <Request extends Batches>(request: Request): Request => ({
  ...request,
  topicData: request.topicData.map((topic) => ({
    ...topic,
    partitionData: topic.partitionData.map((it) => ({
      ...it,
      records: it.records && new Uint8Array(it.records),
    })),
  })),
});
