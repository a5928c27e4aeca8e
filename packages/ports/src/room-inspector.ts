/** Lets a broker or a gateway pass the request InspectRooms to the room server in its own process. */

/** The topics that a client may read, and those that it may write. */
export interface TopicRights {
  readonly readable: readonly string[];
  readonly writable: readonly string[];
}

export interface Inspection {
  /** Identifies the app. */
  readonly controlTopic: string;
  readonly call: string;
  readonly body: Uint8Array;
  /** Such as "User:ann". */
  readonly principal: string;
  readonly address: string;
  /** Rejects if the rights cannot be found out. */
  rightsOn(topics: readonly string[]): Promise<TopicRights>;
}

export type InspectionAnswer =
  | { readonly body: Uint8Array }
  | { readonly problem: string; readonly message: string };

/** Resolves with undefined if the process does not run that app. Never rejects. */
export type RoomInspector = (request: Inspection) => Promise<InspectionAnswer | undefined>;
