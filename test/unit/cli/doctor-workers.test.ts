// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { checks } from '../../../src/cli/doctor/index.ts';
import { workers } from '../../../src/cli/doctor/workers.ts';
import { CannedTransport } from './canned-cluster.ts';

const metadataOf = (name: string, more = {}) => ({
  namespace: 'shop',
  name,
  uid: name,
  resourceVersion: '1',
  generation: 1,
  creationTimestamp: '2027-01-01T00:00:00Z',
  ...more,
});

const workload = (name: string, more = {}, port?: number, kind = 'deployments') => ({
  in: kind,
  object: {
    metadata: metadataOf(name, more),
    spec: {
      template: {
        metadata: { labels: { app: name } },
        spec: { containers: [{ ports: port ? [{ containerPort: port }] : [] }] },
      },
    },
  },
});

const service = (name: string, targetPort: string | number, clusterIP = '10.0.0.1') => ({
  in: 'services',
  object: {
    metadata: metadataOf(name),
    spec: { clusterIP, selector: { app: name }, ports: [{ targetPort }] },
  },
});

const policy = (trigger: object, status = {}) => ({
  in: 'healingpolicies',
  object: {
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingPolicy',
    metadata: metadataOf('heal'),
    spec: {
      targets: [
        { name: 'all', kind: 'Deployment', selector: {}, exclude: { names: ['excluded'] } },
        { name: 'sets', kind: 'StatefulSet', selector: {} },
      ],
      triggers: [{ name: 'queues', ...trigger }],
      actions: [{ name: 'again', restartWorkload: {} }],
    },
    status,
  },
});

const findingsIn = (objects: ConstructorParameters<typeof CannedTransport>[0]) => {
  const transport = new CannedTransport(objects) as unknown as Cluster['transport'];
  const cluster = new Cluster(transport, { namespace: 'shop', server: '' });
  return workers({ cluster, operator: 'homeostat-system', program: 'homeostat' });
};

const OBSERVED = [
  workload('web'),
  service('web', 8080),
  workload('redis', {}, 6379, 'statefulsets'),
  service('redis', 6379, 'None'),
  workload('excluded'),
  workload('named', { annotations: { 'homeostat.dev/queue': 'mail' } }),
  workload('scaled'),
  {
    in: 'scaledobjects',
    object: {
      metadata: metadataOf('scaler'),
      spec: { scaleTargetRef: { name: 'scaled' }, triggers: [{ type: 'rabbitmq' }] },
    },
  },
];

it('lists only the workers that nothing observes, each with its command', async () => {
  const blind = [workload('mailer'), workload('scraped'), service('scraped', 'metrics')];
  expect(checks).toContain(workers);
  expect(await findingsIn([policy({ backlog: {} }), ...OBSERVED, ...blind])).toMatchObject([
    {
      state: 'note',
      mend: ['mailer', 'scraped'].map(
        (name) => `kubectl annotate deployment/${name} -n shop homeostat.dev/queue=QUEUE_NAME`,
      ),
    },
  ]);
  expect(await findingsIn([policy({ crashLoop: {} }), ...blind])).toEqual([]);
});

it('warns of a trigger without data only if a workload names a queue', async () => {
  const blind = policy({ backlog: {} }, { triggers: [{ name: 'queues', state: 'Unknown' }] });
  expect(await findingsIn([blind, ...OBSERVED])).toMatchObject([{ state: 'warning' }]);
  expect(await findingsIn([blind, ...OBSERVED.slice(0, 2)])).toEqual([]);
});
