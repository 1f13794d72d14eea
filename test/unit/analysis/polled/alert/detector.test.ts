// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { isSure } from '../../../../../src/base/domain/disturbance.ts';
import { readAlerts } from '../../../../../src/ingestion/prometheus/alerts.ts';
import { ApiFailure } from '../../../../../src/ingestion/prometheus/http-api.ts';
import { Watched } from '../../watched.ts';

type Labels = Readonly<Record<string, string>>;

/** An alert as Alertmanager serves it. */
const firing = (labels: Labels, state = 'active') => ({
  labels: { alertname: 'Failing', namespace: 'shop', severity: 'critical', ...labels },
  annotations: { summary: 'orders\nfail' },
  startsAt: '2027-01-15T07:59:00.000Z',
  status: { state },
});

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
  const byNamespace = await readAlerts({ json: async () => alerts }, ['shop', 'other'], {});
  for (let left = seconds; left > 0; left -= 15) {
    const reading = { byNamespace, intervalMs: 15_000, mayLackAlerts: false, ...more };
    web.engine.query({ kind: 'alerts', reading, nowMs: web.nowMs });
    web.run(15, { perSecond: 0 });
  }
  return web.state;
};

describe('Alert', () => {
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
    ['it, from Homeostat', { pod: 'a', alertname: 'HomeostatProblem' }, {}, 'fine'],
  ])('with an alert about %s', async (_, labels, params, state) => {
    expect(await poll(watched(params), 120, [firing(labels)])).toBe(state);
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
