// SPDX-License-Identifier: Apache-2.0
// New pods exit at their start while too few replicas serve. The saved episodes have the sound releases.
import { expect, it } from 'vitest';
import type { Episode } from '../../soak/episode.ts';
import { play } from '../../soak/play.ts';
import frozenPod from '../../soak/stories/frozen-pod-beside-a-slow-start.json' with {
  type: 'json',
};
import migration from '../../soak/stories/replica-missing-during-a-migration.json' with {
  type: 'json',
};

const unattended = (story: object, seconds: number) =>
  ({ ...story, seconds, approverS: null }) as Episode;

it.each([
  ['a Job of the release still runs', unattended(migration, 500)],
  ['a rollback would bring no replica back', unattended(frozenPod, 500)],
])('asks at once if %s', async (_, episode) => {
  const { recorder } = await play(episode);
  const rollback = recorder.records.findLast(({ object }) => 'rollback' in object.spec.action);
  expect(recorder.actions).toEqual([]);
  expect(rollback?.object).toMatchObject({
    spec: { approvalCase: { reasons: ['NoContrast'] } },
    status: { phase: 'AwaitingApproval' },
  });
});

it('rolls back at once if the rollout has taken the replicas, and no Job runs', async () => {
  const { recorder } = await play({
    ...unattended(migration, 500),
    events: [
      { kind: 'bad-release', variant: 'crash', service: 'web', atS: 428, forS: 690, size: 1 },
    ],
  });
  expect(recorder.actions).toMatchObject([{ type: 'rollback', isAutomatic: true }]);
});
