// SPDX-License-Identifier: Apache-2.0
// A slow rollout whose requests only an ingress counts, once a minute. The saved episode has the sound release.
import { expect, it } from 'vitest';
import type { Episode } from '../../soak/episode.ts';
import { play } from '../../soak/play.ts';
import story from '../../soak/stories/dependency-fails-during-a-slow-rollout.json' with {
  type: 'json',
};

const episode = { ...story, seconds: 680 } as Episode;

it('asks before a rollback if more requests failed than the new pods can have received', async () => {
  const { recorder } = await play(episode);
  expect(recorder.records.at(-1)?.object).toMatchObject({
    spec: { action: { rollback: {} }, approvalCase: { reasons: ['NoContrast'] } },
    status: { phase: 'AwaitingApproval' },
  });
});

it.each([0.4, 1])('rolls back if only the new pods fail %d of their requests', async (size) => {
  const { recorder } = await play({
    ...episode,
    services: episode.services.map((each) => ({ ...each, startS: 65 })),
    events: [
      { kind: 'bad-release', variant: 'errors', service: 'orders', atS: 338, forS: 550, size },
    ],
  });
  expect(recorder.actions).toMatchObject([{ type: 'rollback', isAutomatic: true }]);
});
