// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { isSure } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import { readAlerts, withPendingAlerts } from '../../../../src/ingestion/prometheus/alerts.ts';
import { ApiFailure } from '../../../../src/ingestion/prometheus/http-api.ts';
import { ALL_FORMS, servedAlert } from '../../../fixtures/grafana-alerts.ts';
import { Watched } from '../watched.ts';

type Labels = Readonly<Record<string, string>>;

/** An alert as Alertmanager serves it. */
const firing = (labels: Labels, state = 'active') => ({
  labels: { alertname: 'Failing', namespace: 'shop', severity: 'critical', ...labels },
  annotations: { summary: 'orders\nfail' },
  startsAt: '2027-01-15T07:59:00.000Z',
  status: { state },
});

/** The labels that kube-prometheus-stack gives to the series of kube-state-metrics. */
const STATE = {
  job: 'kube-state-metrics',
  service: 'stack-kube-state-metrics',
  pod: 'stack-kube-state-metrics-6b8f7c9d4-bbbbb',
};
const KUBELET = { job: 'kubelet', service: 'stack-kubelet' };
const TRUSTED = ['kube-system', 'monitoring'];
const RELAYED = { ...STATE, namespace: 'monitoring', exported_namespace: 'shop' };
const LISTED = { names: ['Failing'] };

const watched = (params = {}): Watched => {
  const web = new Watched('Alert', { params });
  const service = { namespace: 'shop', name: 'front', ips: [], selector: { app: 'web' } };
  const pods = [...web.pods].map(([podUid, facts]) => ({
    kind: 'upsert' as const,
    podUid,
    containers: [facts],
    labels: service.selector,
  }));
  web.engine.apply(pods, [{ kind: 'upsert', service }]);
  return web;
};

/** Polls every 15 s. */
const poll = async (web: Watched, seconds: number, alerts: readonly object[], more = {}) => {
  const byNamespace = await readAlerts(
    { json: async () => alerts },
    ['shop', 'other'],
    {},
    TRUSTED,
  );
  for (let left = seconds; left > 0; left -= 15) {
    const reading = { byNamespace, intervalMs: 15_000, mayLackAlerts: false, ...more };
    web.engine.query({ kind: 'alerts', reading, nowMs: web.nowMs });
    web.run(15, { perSecond: 0 });
  }
  return web.state;
};

it('has no evidence without Alertmanager if its trigger has reportOnly', () => {
  const evidenceWith = (params: object) => new Watched('Alert', { params }).run(30).evidence;
  expect([evidenceWith({ reportOnly: true }), evidenceWith({})?.classification]).toEqual([
    null,
    'unknown',
  ]);
});

describe('Alert', () => {
  it('quotes a summary without its data', async () => {
    const web = watched();
    const annotations = { summary: 'payments fail for mara lindqvist' };
    await poll(web, 30, [{ ...firing({ deployment: 'web' }), annotations }]);
    expect(web.evidence?.summary).toContain('“payments fail for *”');
  });

  it.each<[string, Labels, object, string]>([
    ['its Deployment', { deployment: 'web', pod: 'kube-state-metrics-0' }, {}, 'firing'],
    ['one of its pods', { pod: 'b' }, {}, 'firing'],
    ['its Service', { service: 'front' }, {}, 'firing'],
    ['a StatefulSet of its name', { statefulset: 'web' }, {}, 'fine'],
    ['a pod that is gone', { pod: 'old', service: 'front' }, { names: ['Failing'] }, 'fine'],
    ['its name in another namespace', { namespace: 'other', deployment: 'web' }, {}, 'fine'],
    [
      'its Service, from another namespace',
      { namespace: 'other', service: 'front.shop.svc' },
      {},
      'fine',
    ],
    ['only the namespace', {}, {}, 'fine'],
    ['only the namespace, listed', {}, { names: ['Failing'] }, 'firing'],
    ['only another namespace, listed', { namespace: 'other' }, { names: ['Failing'] }, 'fine'],
    ['it, not listed', { pod: 'a' }, { names: ['Slow'] }, 'fine'],
    ['it, for information', { pod: 'a', severity: 'info' }, {}, 'fine'],
    [
      'it, with a listed severity',
      { pod: 'a', severity: 'info' },
      { severities: ['info'] },
      'firing',
    ],
    ['it, with another severity', { pod: 'a' }, { severities: ['page'] }, 'fine'],
    ['its HPA', { ...STATE, horizontalpodautoscaler: 'keda-hpa-web' }, {}, 'firing'],
    ['its ReplicaSet', { ...STATE, replicaset: 'web-5c7d9f8b6d' }, {}, 'firing'],
    ['its claim', { ...KUBELET, persistentvolumeclaim: 'data-web-0' }, {}, 'firing'],
    ['any claim', { ...KUBELET, persistentvolumeclaim: 'data' }, {}, 'fine'],
    ['any claim, listed', { ...KUBELET, persistentvolumeclaim: 'data' }, LISTED, 'firing'],
    ['a Job', { ...STATE, job_name: 'backup' }, {}, 'fine'],
    ['a Job, listed', { ...STATE, job_name: 'backup' }, LISTED, 'firing'],
    ['a former pod, listed', { ...STATE, pod: 'web-5c7d9f8b6d-bbbbb' }, LISTED, 'fine'],
    ['an unknown pod', { ...STATE, pod: 'cart-0' }, {}, 'fine'],
    ['an unknown pod, listed', { ...STATE, pod: 'cart-0' }, LISTED, 'unknown'],
    ['an unknown Service, listed', { service: 'probes' }, LISTED, 'unknown'],
    ['an unknown Service, not listed', { service: 'probes' }, { names: ['Slow'] }, 'fine'],
    ['its pod, from a trusted exporter', { ...RELAYED, exported_pod: 'a' }, {}, 'firing'],
    [
      'its Service, from a trusted exporter',
      { ...RELAYED, exported_service: 'front' },
      {},
      'firing',
    ],
    [
      'its pod, from any exporter',
      { ...RELAYED, namespace: 'other', exported_pod: 'a' },
      {},
      'fine',
    ],
    ['its pod, with a `service` of its own', { pod: 'a', exported_service: 'db' }, {}, 'firing'],
    ['it, from Homeostat', { pod: 'a', alertname: 'HomeostatProblem' }, {}, 'fine'],
  ])('with an alert about %s', async (_, labels, params, state) => {
    expect(await poll(watched(params), 120, [firing(labels)])).toBe(state);
  });

  it.each<[string, Labels, string]>([
    ['its own series', { job: 'redis-exporter' }, 'unknown'],
    [
      'its own series about an HPA',
      { job: 'redis-exporter', horizontalpodautoscaler: 'web' },
      'firing',
    ],
    ["another exporter's series", { job: 'kube-state-metrics' }, 'fine'],
  ])('with a listed alert that names an exporter beside it, on %s', async (_, labels, state) => {
    const web = watched(LISTED);
    const [facts] = web.pods.values();
    const pod = { namespace: 'shop', name: 'redis-exporter-0', uid: 'exporter' };
    const workload = { ...facts!.ref.workload!, name: 'redis-exporter', uid: 'exporters' };
    const containers = [{ ...facts!, ref: { ...facts!.ref, pod, workload } }];
    web.engine.apply([{ kind: 'upsert', podUid: pod.uid, containers }], []);
    expect(await poll(web, 120, [firing({ ...labels, pod: pod.name })])).toBe(state);
  });

  it('names the pod and the start, and is no root cause', async () => {
    const web = watched();
    await poll(web, 60, [firing({ pod: 'b' })]);
    const sinceMs = Date.parse(firing({}).startsAt);
    expect(web.evidence).toMatchObject({ subject: { pod: { uid: 'b' } }, symptom: { sinceMs } });
    const { disturbances } = web.engine.query({ kind: 'disturbances', nowMs: web.nowMs });
    expect(disturbances.map(isSure)).toEqual([false]);
  });

  it('does not end with a silence, a restart of Alertmanager, or the loss of either server', async () => {
    const web = watched();
    expect(await poll(web, 120, [firing({ pod: 'a' })])).toBe('firing');
    expect(await poll(web, 60, [])).toBe('unknown');
    expect(await poll(web, 120, [firing({ pod: 'a' }, 'suppressed')])).toBe('suspect');
    expect(await poll(web, 120, [], { mayLackAlerts: true })).toBe('unknown');
    expect(await poll(web, 60, [])).toBe('unknown');
    expect(await poll(web, 60, [])).toBe('fine');
    expect(web.run(60, { perSecond: 0 }).state).toBe('unknown');
  });
});

describe.each(ALL_FORMS)("Grafana's alert %s", (form) => {
  const STUCK = { names: ['Stuck'] };

  it('fires, and is not known to be true', async () => {
    const web = watched();
    const alert = servedAlert(form, { namespace: 'shop', deployment: 'web' });
    expect(await poll(web, 60, [alert])).toBe('firing');
    expect(web.evidence?.symptom?.alerts).toMatchObject([
      { name: 'Stuck', unevaluated: expect.any(String) },
    ]);
  });

  it.each<[object, Labels]>([
    [STUCK, {}],
    [STUCK, { namespace: 'shop' }],
    [{}, {}],
    [{}, { namespace: 'shop' }],
  ])('is no all-clear for the trigger %j, with only the labels %j', async (params, labels) => {
    const web = watched(params);
    await poll(web, 60, [firing({ alertname: 'Stuck', pod: 'a' })]);
    expect(await poll(web, 180, [servedAlert(form, labels)])).not.toBe('fine');
    expect(await poll(web, 120, [])).toBe('fine');
  });

  it('does not concern a trigger for another alert', async () => {
    const alert = servedAlert(form, { namespace: 'shop', deployment: 'web' });
    expect(await poll(watched(LISTED), 120, [alert])).toBe('fine');
  });
});

describe('what an alert is about', () => {
  const ONLY = { ...LISTED, isOnlyTarget: true };
  const BROKER = { pod: 'broker-0', job: 'broker', queue: 'orders' };
  const TRAEFIK = {
    namespace: 'kube-system',
    pod: 'a',
    exported_service: 'shop-front-80@kubernetes',
  };
  const claim = (persistentvolumeclaim: string) => ({ ...KUBELET, persistentvolumeclaim });

  const besideBroker = (params: object): Watched => {
    const web = watched(params);
    const facts = web.pods.get('a')!;
    const pod = { namespace: 'shop', name: 'broker-0', uid: 'broker' };
    const ref = {
      ...facts.ref,
      pod,
      workload: { ...facts.ref.workload!, name: 'broker', uid: 'brokers' },
    };
    web.engine.apply(
      [
        { kind: 'upsert', podUid: 'a', containers: [facts], claims: ['uploads', 'shared'] },
        {
          kind: 'upsert',
          podUid: pod.uid,
          containers: [{ ...facts, ref }],
          claims: ['web-data', 'shared'],
        },
      ],
      [
        {
          kind: 'routes',
          namespace: 'shop',
          rules: [{ host: '', path: '/', service: 'front', port: '80' }],
        },
      ],
    );
    return web;
  };

  it.each<[Labels, object, string]>([
    [claim('uploads'), LISTED, 'acts'],
    [{ ...BROKER, persistentvolumeclaim: 'uploads' }, LISTED, 'acts'],
    [claim('web-data'), LISTED, 'explains'],
    [claim('web-data'), { ...ONLY, about: 'Target' }, 'asks'],
    [{ ...claim('web-data'), deployment: 'web' }, LISTED, 'asks'],
    [claim('unused'), ONLY, 'asks'],
    [{ pod: 'a', persistentvolumeclaim: 'unused' }, LISTED, 'asks'],
    [{ consumergroup: 'mailer' }, LISTED, 'asks'],
    [{ consumergroup: 'mailer' }, ONLY, 'acts'],
    [{ pod: 'a', job: 'web', code: '500' }, LISTED, 'acts'],
    [{ pod: 'a', topic: 'mail', consumergroup: 'web' }, LISTED, 'acts'],
    [{ pod: 'a', queue: 'orders' }, LISTED, 'asks'],
    [{ pod: 'a', peer: 'broker' }, LISTED, 'asks'],
    [{ pod: 'a', queue: 'orders' }, ONLY, 'acts'],
    [BROKER, ONLY, 'explains'],
    [BROKER, { ...ONLY, matchLabels: { queue: 'orders' } }, 'asks'],
    [BROKER, { ...ONLY, matchLabels: { queue: 'orders' }, about: 'Target' }, 'acts'],
    [BROKER, { ...ONLY, matchLabels: { queue: 'mail' }, about: 'Target' }, 'explains'],
    [BROKER, { ...LISTED, about: 'Target' }, 'asks'],
    [{ ...BROKER, group: 'web' }, { ...LISTED, workloadLabel: 'group' }, 'acts'],
    [{ pod: 'a', group: 'mailer' }, { ...LISTED, workloadLabel: 'group' }, 'explains'],
    [{ ingress: 'shop', service: 'front' }, LISTED, 'acts'],
    [TRAEFIK, ONLY, 'asks'],
    [TRAEFIK, { ...LISTED, about: 'Backend' }, 'acts'],
    [{ namespace: '', envoy_cluster_name: 'shop_front_80' }, { about: 'Backend' }, 'asks'],
    [{ namespace: '', envoy_cluster_name: 'shop_front_80' }, LISTED, 'explains'],
    [
      { namespace: '', proxy: 'shop_front_80', group: 'web' },
      { ...LISTED, workloadLabel: 'group' },
      'explains',
    ],
    [{ ...TRAEFIK, group: 'web' }, { ...LISTED, workloadLabel: 'group' }, 'asks'],
    [{ namespace: '', consumergroup: 'web' }, { ...ONLY, about: 'Target' }, 'explains'],
    [{ namespace: 'monitoring', queue: 'orders' }, { ...ONLY, about: 'Target' }, 'sees nothing'],
    [{ ingress: 'shop', service: 'front', canary: 'shop-next-80' }, { about: 'Backend' }, 'asks'],
    [claim('shared'), LISTED, 'asks'],
    [claim('shared'), ONLY, 'acts'],
    [{ pod: 'broker-0', ingress: 'shop', exported_service: 'front' }, { about: 'Backend' }, 'acts'],
    [{ ...TRAEFIK, namespace: 'other' }, { ...ONLY, about: 'Target' }, 'sees nothing'],
    [
      { namespace: 'kube-system', proxy: 'other_front_80' },
      { ...ONLY, about: 'Target' },
      'sees nothing',
    ],
  ])('with %j, a rule with %j %s', async (labels, params, expected) => {
    const web = besideBroker(params);
    await poll(web, 90, [firing(labels)]);
    const { alerts: [alert] = [], ignoredAlerts } = web.evidence?.symptom ?? {};
    const otherwise = ignoredAlerts ? 'explains' : 'sees nothing';
    expect(alert ? (alert.doubt ? 'asks' : 'acts') : otherwise).toBe(expected);
  });

  it('does not advise `about: Target` for what Kubernetes says about another workload', async () => {
    const web = besideBroker(ONLY);
    await poll(web, 90, [firing({ ...STATE, pod: 'broker-0' })]);
    expect(web.evidence?.symptom?.ignoredAlerts?.[0]?.why).not.toContain('about');
  });

  it('begins nothing while it is pending, and ends nothing', async () => {
    const result = [{ metric: firing({ pod: 'a' }).labels, value: [1, '1'] }];
    const byNamespace = await withPendingAlerts(
      new Map([['shop', []]]),
      { json: async () => ({ data: { result } }) },
      { matchLabels: {}, trustedNamespaces: [] },
    );
    const web = watched();
    expect(await poll(web, 120, [], { byNamespace })).toBe('fine');
    await poll(web, 30, [firing({ pod: 'b' })]);
    expect(await poll(web, 120, [], { byNamespace })).toBe('suspect');
  });
});

describe('reading alerts', () => {
  it('takes those of one cluster', async () => {
    const json = async () => [firing({ cluster: 'prod' }), firing({ cluster: 'test' }), firing({})];
    const read = await readAlerts({ json }, ['shop'], { cluster: 'prod' });
    expect(read.get('shop')).toMatchObject([
      { labels: { cluster: 'prod' }, summary: 'orders fail' },
    ]);
  });

  it('leaves out a namespace with too many, and only that one', async () => {
    const json = async (path: string) => {
      if (path.includes('huge')) throw new ApiFailure('too large', true);
      return [firing({}), ...Array(501).fill(firing({ namespace: 'loud' }))];
    };
    expect([...(await readAlerts({ json }, ['huge', 'loud', 'shop'], {})).keys()]).toEqual([
      'shop',
    ]);
  });

  it('fails on the response of another API', async () => {
    const json = async () => ({ status: 'success' });
    await expect(readAlerts({ json }, ['shop'], {})).rejects.toBeInstanceOf(ApiFailure);
  });
});
