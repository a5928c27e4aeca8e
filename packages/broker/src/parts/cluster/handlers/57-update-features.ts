/** UpdateFeatures: sets the finalized levels of features (KIP-584). */
import { ErrorCode, updateFeaturesRequest, updateFeaturesResponse } from '@odradek/protocol';
import { refuse } from '../../../controller/outcome.ts';
import { UpdateType } from '../../../features/change-levels.ts';
import { handler } from '../services.ts';

export const updateFeatures = handler({
  name: 'UpdateFeatures',
  request: updateFeaturesRequest,
  response: updateFeaturesResponse,
  versions: [0, 2],
  notes:
    'Every broker forwards the request to the controller. Levels also rise by themselves when all brokers support them, unless this request has set a lower one. A feature that is in use cannot be lowered. There is no metadata.version and no kraft.version.',
  async handle(broker, { featureUpdates, validateOnly }) {
    const updates = featureUpdates.map((it) => ({
      name: it.feature,
      level: it.maxVersionLevel,
      type: it.allowDowngrade ? UpdateType.SAFE_DOWNGRADE : it.upgradeType,
    }));
    const done =
      (await broker.clusterController()?.updateFeatures(updates, validateOnly)) ??
      refuse(ErrorCode.NOT_CONTROLLER, 'this broker is not the controller');
    if (!done.ok) return { errorCode: done.errorCode, errorMessage: done.message, results: [] };
    const success = { errorCode: ErrorCode.NONE, errorMessage: null };
    return { ...success, results: updates.map(({ name }) => ({ feature: name, ...success })) };
  },
});
