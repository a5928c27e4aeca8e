/**
 * Defines the request and response of UpdateFeatures (API key 57) in versions 0 to 2. All versions are flexible.
 *
 * Changes by version:
 *
 * - 1: a downgrade can be safe or unsafe, and a client can ask the broker to validate updates without applying them
 * - 2: if one update fails, all features stay unchanged
 */
import { array, boolean, errorCode, int8, int16, int32, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

/** Changes the finalized versions of features (KIP-584). */
export const updateFeaturesRequest = /*@__PURE__*/ message(
  { key: 57, name: 'UpdateFeaturesRequest', versions: [0, 2], flexible: 0 },
  () => ({
    timeoutMs: int32({ default: 60000 }),
    featureUpdates: array({
      feature: string(),
      /** A value below 1 deletes the feature. */
      maxVersionLevel: int16(),
      allowDowngrade: boolean({ until: 0 }),
      /** 1: upgrade. 2: safe downgrade. 3: unsafe downgrade. */
      upgradeType: int8({ since: 1, default: 1 }),
    }),
    validateOnly: boolean({ since: 1, default: false }),
  }),
);
export type UpdateFeaturesRequest = Body<typeof updateFeaturesRequest>;

/** Possible errors: FEATURE_UPDATE_FAILED, INVALID_UPDATE_VERSION, INVALID_REQUEST and NOT_CONTROLLER. */
export const updateFeaturesResponse = /*@__PURE__*/ message(
  { key: 57, name: 'UpdateFeaturesResponse', versions: [0, 2], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    results: array(
      {
        feature: string(),
        errorCode: errorCode(),
        errorMessage: errorMessage(),
      },
      { until: 1 },
    ),
  }),
);
export type UpdateFeaturesResponse = Body<typeof updateFeaturesResponse>;
