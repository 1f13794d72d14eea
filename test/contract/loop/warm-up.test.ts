// SPDX-License-Identifier: Apache-2.0
/** The alarm fires early for a new release. That must not roll back one that only warms up. */
import { expect, it } from 'vitest';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { bodyOf, span } from '../../bench/rca/stage.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { WEB } from './revert-stage.ts';
import { trialStage } from './trial-stage.ts';

const EXPORT_MS = 5_000;
const NEW_IMAGE = 'web:2';
const TRIGGERS = [
  { name: 'errors', errorRate: {} },
  { name: 'release', rolloutRegression: {} },
];
const RULE = { name: 'back', triggers: ['errors'], mode: 'Auto', rollback: {} };

/** The only new pod fails every request for its first seconds of being Ready. */
const isRolledBackAlone = async ({
  failingS,
  perSecond = 10,
  offsetS = 0,
  policy = { triggers: TRIGGERS },
}: Json) => {
  const stage = await trialStage({ replicas: 1, policy });
  const { cluster, clock } = stage;
  const spans: ReturnType<typeof span>[] = [];
  let readyMs = Infinity;
  stage.telemetry = () => {
    const nowMs = clock.wallMs();
    const pod = cluster.podsOf('web').findLast(({ isEndpoint }) => isEndpoint)!;
    const isNew = pod.object.spec.containers[0].image === NEW_IMAGE;
    if (isNew) readyMs = Math.min(readyMs, nowMs);
    for (let index = 0; index < perSecond; index += 1) {
      const endMs = nowMs - index;
      const ids = {
        traceId: `${endMs}`.padStart(32, '0'),
        spanId: '1'.repeat(16),
        parentSpanId: '',
      };
      const isFailed = isNew && nowMs < readyMs + 1_000 * failingS;
      const request = { name: 'GET /', kind: SPAN_KIND.server, startMs: endMs - 20, endMs };
      spans.push(span({ service: 'web', pod: pod.name }, { ...ids, ...request, isFailed }));
    }
    if (nowMs % EXPORT_MS !== 0) return [];
    const body = bodyOf('traces', spans.splice(0), WEB.namespace);
    return [{ signal: 'traces', contentType: 'json', body }] as Json;
  };
  await stage.run(150 + offsetS);
  const template = structuredClone(cluster.templateOf('web'));
  template.spec.containers[0].image = NEW_IMAGE;
  cluster.edit('web', { template }, 'kubectl');
  await stage.run(70, () => stage.changed.length > 0);
  return stage.changed.length > 0;
};

// `offsetS` moves the deploy against the exports. The warm-ups were left alone before the alarm fired early.
it.each([
  { offsetS: 0, perSecond: 10, warmUpsS: [12, 17, 19] },
  { offsetS: 2, perSecond: 10, warmUpsS: [17] },
  { offsetS: 4, perSecond: 10, warmUpsS: [19, 21] },
  { offsetS: 0, perSecond: 3, warmUpsS: [15, 19] },
  { offsetS: 0, perSecond: 40, warmUpsS: [19] },
])('leaves a warm-up alone, but no lasting failure: %j', async ({ warmUpsS, ...traffic }) => {
  for (const failingS of warmUpsS)
    expect(await isRolledBackAlone({ ...traffic, failingS }), `${failingS} s`).toBe(false);
  expect(await isRolledBackAlone({ ...traffic, failingS: Infinity })).toBe(true);
});

it('does the same for a rule', async () => {
  const policy = { actions: [RULE] };
  expect(await isRolledBackAlone({ failingS: 14, policy })).toBe(false);
  expect(await isRolledBackAlone({ failingS: Infinity, policy })).toBe(true);
});
