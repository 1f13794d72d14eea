// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import {
  application,
  deployment,
  hpa,
  invariant,
  manifestsOf,
  pdb,
  policy,
  type Raw,
  reportOf,
  scaledObject,
  scalingPolicy,
  vpa,
} from '../../../fixtures/verified-objects.ts';

const web = deployment({ replicas: 3 });
const atMost = (max: number, enforcement = 'Gate') =>
  invariant(web, { replicasWithin: { max }, enforcement });
const cel = (expression: string) => invariant(web, { cel: { expression } });
const ready = (replicas: number | string) => invariant(web, { minReady: { replicas } });
const [large, endless] = [hpa(web, 3, 5_000), hpa(web, 3, 2 ** 31 - 1)];
const own = scalingPolicy(web, { maxReplicas: 1_200 });
const memory = vpa(web, {
  resourcePolicy: { containerPolicies: [{ containerName: '*', controlledResources: ['memory'] }] },
});

it.each<[string, string, Raw[]]>([
  ['an HPA above a rule', 'Violated', [large, atMost(2_000), policy(web)]],
  ['KEDA above a rule', 'Violated', [scaledObject(web, { maxReplicaCount: 1_001 }), atMost(1_000)]],
  ['an HPA above a CEL rule', 'Violated', [hpa(web, 3, 1_200), cel('replicas < 1200')]],
  ['autoscale above a monitored rule', 'Violated', [own, atMost(1_199, 'Monitor')]],
  [
    'a budget that is too small only at full size',
    'Violated',
    [hpa(web, 3, 1_500), memory, pdb({ minAvailable: 900 }), ready('80%')],
  ],
  ['an HPA above a rule that is beyond every limit', 'Inconclusive', [endless, atMost(20_000)]],
  [
    'a rule that is too costly at full size',
    'Inconclusive',
    [hpa(web, 3, 900), cel(`pods.all(p, [${[...new Array(60).keys()]}].all(n, n >= 0))`)],
  ],
  ['more pods than CEL reads', 'Inconclusive', [large, cel('pods.size() <= 2000')]],
  ['autoscale under a gate', 'Holds', [own, atMost(1_100)]],
  ['an HPA within a rule', 'Holds', [hpa(web, 3, 50_000), atMost(50_000)]],
  ['an HPA within a CEL rule', 'Holds', [large, cel('replicas >= 2')]],
  ['any maximum under a lower bound', 'Holds', [endless, ready(2), policy(web)]],
])('%s: %s', (_, verdict, objects) => {
  expect(reportOf(manifestsOf([web, ...objects])).verdict).toBe(verdict);
});

it('finds an oscillation that begins at the usual limit', () => {
  const objects = [deployment({ replicas: 1_000 }), hpa(web, 1_000, 5_000), application()];
  expect(reportOf(manifestsOf(objects)).findings).toMatchObject([{ rule: 'Oscillation' }]);
});
