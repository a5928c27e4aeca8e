/** The fixed limits of the ZooKeeper server. options.ts has those that the operator or the size of the heap decides. */
const MIB = 1024 * 1024;

/** The requests of all clients that wait for their response. */
export const OUTSTANDING_BYTES_MAX = 64 * MIB;
/** A client with this many unanswered requests is not read any further while the server is at one of its limits. */
export const QUEUED_REQUESTS_MAX = 1_000;
/** Watch events cannot wait. The connection of a client that does not read them is closed at this limit. */
export const UNSENT_BYTES_MAX = 64 * MIB;
/** The same for the responses and events of all clients together. */
export const ALL_UNSENT_BYTES_MAX = 256 * MIB;
/** That limit closes only connections with more unsent bytes than this. So slow clients cannot lock out the others. */
export const MODEST_UNSENT_BYTES_MAX = MIB;
/** The events of one client that wait for their turn to be encoded. */
export const PENDING_EVENTS_MAX = 500_000;
/** For all clients of a server together. */
export const WATCHES_MAX = 2_000_000;
/** The memory of a watch without its path. */
export const WATCH_BYTES = 400;
/** When the response to a multiRead has reached this size, its remaining reads fail. */
export const MULTI_READ_BYTES_MAX = 16 * MIB;
/** The same for the children that it has listed, with the ACL entries that it has checked. */
export const MULTI_READ_ITEMS_MAX = 100_000;
/** The paths in one setWatches. ZooKeeper's client for Java sends at most 128 KiB in one. */
export const RESTORED_WATCHES_MAX = 100_000;
/** The entries of one ACL, after the scheme "auth" is replaced by the client's identities. */
export const ACL_ENTRIES_MAX = 1_000;
/** The memory of all ACLs in one request, after that replacement. */
export const REQUEST_ACL_BYTES_MAX = 4 * MIB;
/** The memory of an ACL entry without its id. */
export const ACL_ENTRY_BYTES = 96;
