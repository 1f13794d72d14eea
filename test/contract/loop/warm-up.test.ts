// SPDX-License-Identifier: Apache-2.0
/** The alarm fires early for a new release. That must not roll back one that only warms up. */
import { expect, it } from 'vitest';
import { SPAN_KIND } from '../../../src/base/domain/telemetry.ts';
import { bodyOf, span } from '../../bench/rca/stage.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { WEB } from './revert-stage.ts';
import { trialStage } from './trial-stage.ts';

const EXPORT_MS = 5_000;
const NEW_IMAGE = 'web:2';
const RULE = { name: 'back', triggers: ['errors'], mode: 'Auto', rollback: {} };

/** The only new pod fails every request for its first seconds of being Ready. */
const isRolledBackAlone = async (failingS: number, perSecond: number, policy?: Json) => {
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
  await stage.run(150);
  const template = structuredClone(cluster.templateOf('web'));
  template.spec.containers[0].image = NEW_IMAGE;
  cluster.edit('web', { template }, 'kubectl');
  await stage.run(70, () => stage.changed.length > 0);
  return stage.changed.length > 0;
};

it.each([2, 10, 40])('leaves a warm-up alone at %i requests a second', async (perSecond) => {
  for (const failingS of [12, 16, 18, 19])
    expect(await isRolledBackAlone(failingS, perSecond), `${failingS} s`).toBe(false);
  expect(await isRolledBackAlone(Infinity, perSecond)).toBe(true);
});

it('lets a rule wait for the usual alarm too', async () => {
  expect(await isRolledBackAlone(14, 10, { actions: [RULE] })).toBe(false);
  expect(await isRolledBackAlone(Infinity, 10, { actions: [RULE] })).toBe(true);
});
