// SPDX-License-Identifier: Apache-2.0
// Episodes of `npm run soak -- --workers`: a release goes back as a whole, and a recovery is reported only if it is one.
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import type { Episode, Service } from '../../soak/episode.ts';
import { type PlayOptions, play } from '../../soak/play.ts';
import { drawWorkers } from '../../soak/workers/draw.ts';

const [VARIABLE, IMAGE, DEAF] = [4, 5, 7];
/** The previous release has been healthy for long enough by then. */
const AT_S = 240;

const run = async (
  seed: number,
  forS: number,
  { worker, ...more }: Partial<Episode> & { worker?: Partial<Service> } = {},
  options?: PlayOptions,
): Promise<Json> => {
  const drawn = drawWorkers(seed);
  const episode = {
    ...drawn,
    seconds: AT_S + forS,
    approverS: 5,
    services: drawn.services.map((each) => (each.worksFor ? { ...each, ...worker } : each)),
    ...more,
    events: [...drawn.events.map((each) => ({ ...each, atS: AT_S })), ...(more.events ?? [])],
  };
  const played = await play(episode, options);
  const { incidents, records } = played.recorder;
  return {
    ...played,
    episode,
    status: incidents.at(-1)?.object.status,
    hasRecovered: incidents.some(({ object }) => object.status?.harm?.recoveredAt),
    actions: [...new Map(records.map(({ object }) => [object.metadata.uid, object])).values()],
  };
};

it.each([
  ['a variable', VARIABLE],
  ['an image', IMAGE],
])('undoes %s in a web server and its recreated workers, beside a scanner', async (_, seed) => {
  const scanner = { kind: 'operation', variant: 'scanner', service: 'web', size: 0 };
  const { actions, hasRecovered, recorder } = await run(seed, 300, {
    worker: { replicas: 3, strategy: 'recreate' },
    events: [{ ...scanner, atS: AT_S + 100, forS: 600 }],
  });
  expect(actions).toMatchObject([
    { spec: { mode: 'Approve', revert: { objects: [{ name: 'web' }, { name: 'worker' }] } } },
  ]);
  expect(actions[0].spec.approvalCase.reasons).toContain('ServiceGap');
  expect([hasRecovered, recorder.pages.length]).toEqual([true, 1]);
});

it('warns of half a release where it may only roll back, and reports no recovery', async () => {
  const played = await run(VARIABLE, 300, { lacksRevert: true });
  const { actions, hasRecovered, recorder } = played;
  const { status } = recorder.incidents.find(
    ({ object }: Json) => object.status?.harm?.remaining,
  ).object;
  expect(actions).toMatchObject([{ spec: { mode: 'Approve', action: { rollback: {} } } }]);
  expect(actions[0].spec.approvalCase.reasons).toContain('PartialUndo');
  expect([status.harm.remaining, status.diagnosis.cause, hasRecovered]).toMatchObject([
    { type: 'KeptDeploy', workload: 'worker' },
    { kind: 'Rollout' },
    false,
  ]);

  expect(status.summary.todo).toContain('helm rollback');
});

it('escalates half a release whose responses stay shifted', async () => {
  const { status, hasRecovered } = await run(VARIABLE, 300, { lacksRevert: true });
  expect([status.state, status.outage.reason, hasRecovered]).toEqual([
    'Escalated',
    'ResponsesShifted',
    false,
  ]);
});

it('stops blaming the restart of a store once its errors have turned into 409', async () => {
  const { recorder, status, hasRecovered } = await run(DEAF, 240, { approverS: null });
  const checks = recorder.incidents.map(({ object }: Json) => object.status?.diagnosis?.check);
  expect(checks).toContain('BackendRestarted');
  expect([status.state, hasRecovered]).toEqual([expect.not.stringMatching('Resolved'), false]);
  expect(status.diagnosis.cause?.name).not.toBe('db');
});

it('stops blaming a deploy that was undone, if requests are redirected all the same', async () => {
  const denial = { kind: 'denial', variant: 'expired-token', service: 'web', size: 302 };
  const { actions, recorder } = await run(VARIABLE, 330, {
    events: [{ ...denial, atS: AT_S + 85, forS: 600 }],
  });
  const { uid } = recorder.incidents[0].object.metadata;
  const { status } = recorder.incidents.findLast(
    ({ object }: Json) => object.metadata.uid === uid,
  ).object;
  expect([actions.length, status.harm.recoveredAt]).toEqual([1, undefined]);
  expect(status.diagnosis.cause?.kind).not.toBe('Rollout');
});
