import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { MetadataImage } from '../../metadata/image.ts';
import { addVoter, type VoterChangesOptions } from './voter-changes.ts';

it('a voter whose host would change the URL of the connection is refused before the quorum is asked', async () => {
  const quorum = {} as VoterChangesOptions['quorum'];
  const decision = await addVoter(
    { quorum, image: new MetadataImage(), clock: new ManualClock() },
    { clusterId: null, id: 4, directoryId: ZERO_UUID },
    [{ name: 'WS', host: 'other.example/admin?', port: 9094 }],
    0,
  );
  expect(decision).toMatchObject({ ok: false, errorCode: ErrorCode.INVALID_REQUEST });
});
