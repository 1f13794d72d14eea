// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  ago,
  app,
  dns,
  object,
  openShiftDns,
  refused,
  webhook,
} from '../../model/platform-objects.ts';
import { custom, found, report } from './scanned-objects.ts';

it.each([{}, { namespace: 'a' }])("finds OpenShift's DNS: %j", async (options) => {
  const objects = [openShiftDns(['n2 unready']), app('a/web', ['n1 unready'])];
  expect(await found(objects, options)).toMatch(/^DnsUnavailable .*NotReady<dns-default/);
});

it('takes DNS servers that are scaled to zero for no fault by themselves', async () => {
  expect(await found(dns([]))).toBe('');
});

describe('a webhook without a backend', () => {
  const labelled = (matchLabels: object) => ({ matchLabels });
  const nothing = labelled({ mesh: 'old' });
  const namespace = object('v1 Namespace', 'policy', { metadata: { labels: { mesh: 'new' } } });
  it.each([
    [{ namespaceSelector: nothing }, false],
    [{ objectSelector: nothing }, false],
    [{ matchConditions: [{ expression: 'false' }] }, false],
    [
      {
        objectSelector: labelled({ 'istio.io/deactivated': 'never-match' }),
        rules: [{ resources: ['*'] }],
      },
      false,
    ],
    [{ namespaceSelector: labelled({ mesh: 'new' }) }, true],
    [
      {
        namespaceSelector: { matchExpressions: [null, { key: 'a', operator: 'NotIn', values: 1 }] },
      },
      true,
    ],
    [{ objectSelector: labelled({ app: 'other' }) }, true],
    [{ namespaceSelector: nothing, rules: [{ resources: ['nodes'] }] }, true],
    [{ objectSelector: nothing, rules: [{ resources: ['secrets'] }] }, true],
  ])('with %j is a fault: %s', async (fields, isFault) => {
    expect(await found([namespace, webhook('Mutating', fields)])).toBe(
      isFault ? 'WebhookUnavailable' : '',
    );
  });

  it('is rated by its part that matches (aws-load-balancer-controller#4627)', async () => {
    const hook = webhook('Mutating', { namespaceSelector: nothing });
    hook.webhooks.push(
      ...webhook('Mutating', { name: 'services', rules: [{ resources: ['services'] }] }).webhooks,
    );
    expect((await report([namespace, hook])).problems).toMatchObject([
      { impact: { level: 'Degraded' } },
    ]);
  });

  it('is a fault if the namespaces are unknown, or if it has refused a pod', async () => {
    const hook = webhook('Mutating', { namespaceSelector: nothing });
    expect(await found(hook)).toBe('WebhookUnavailable');
    expect(await found([hook, namespace, refused('policy/web')])).toMatch(/^WebhookUnavailable/);
  });
});

it.each<[string, string, string]>([
  ['Unknown Progressing', 'HealthCheckFailed 900 70', 'ConditionFailed'],
  ['False HealthCheckFailed', 'HealthCheckFailed 900 5', 'ConditionFailed'],
  ['Unknown Progressing', 'HealthCheckFailed 70 70', ''],
  ['Unknown Progressing', 'ReconciliationSucceeded 70 70, HealthCheckFailed 900 300', ''],
  ['False HealthCheckFailed', 'HealthCheckFailed 9000 5, ReconciliationSucceeded 8000 605', ''],
  [
    'False HealthCheckFailed',
    'HealthCheckFailed 9000 5, ReconciliationSucceeded 8000 900',
    'ConditionFailed',
  ],
])('dates a Kustomization that is %s by its attempts: %s', async (ready, attempts, expected) => {
  const history = attempts.split(', ').map((attempt) => {
    const [lastReconciledStatus, ...ages] = attempt.split(' ');
    const [firstReconciled, lastReconciled] = ages.map(Number).map(ago);
    return { lastReconciledStatus, firstReconciled, lastReconciled };
  });
  const fields = { spec: { interval: '10m' }, status: { history } };
  expect(
    await found(custom('kustomize.toolkit.fluxcd.io Kustomization', `Ready ${ready}`, 5, fields)),
  ).toBe(expected);
});
