/** Fields and structs that several APIs have in common. */
import { array, type FieldOptions, int32, string, uint16 } from '../schema/fields.ts';

type When = Pick<FieldOptions, 'since' | 'until' | 'tag'>;
type Tagged = { readonly since: number; readonly tag: number };

/** The first tag of Odradek's extensions. Tags of Kafka's own fields are far lower. */
export const EXTENSION_TAG = 10_000;

/** Time for which the request was throttled by a quota; 0 without throttling. */
export const throttleTimeMs = (when?: When) => int32({ default: 0, ...when });

/** Details about the error; null without further details. */
export const errorMessage = (when?: When) => string({ nullable: true, default: null, ...when });

/** The value when the client did not request authorized operations. Otherwise each operation has one bit. */
export const AUTHORIZED_OPERATIONS_OMITTED = -2147483648;
export const authorizedOperations = (when?: When) =>
  int32({ default: AUTHORIZED_OPERATIONS_OMITTED, ...when });

/** The current leader of a partition; -1 when it is unknown. */
export const leaderIdAndEpoch = () => ({
  leaderId: int32({ default: -1 }),
  leaderEpoch: int32({ default: -1 }),
});

/** The addresses of the leaders in the response (KIP-951). */
export const nodeEndpoints = (when?: Tagged) =>
  array(
    {
      nodeId: int32(),
      host: string(),
      port: int32(),
      rack: string({ nullable: true, default: null }),
    },
    when,
  );

/** The addresses of the leaders in the APIs of the metadata quorum (KIP-853). */
export const quorumEndpoints = (when: Tagged) =>
  array({ nodeId: int32(), host: string(), port: uint16() }, when);

/** A listener of a node. */
export const endpoint = () => ({ name: string(), host: string(), port: uint16() });
