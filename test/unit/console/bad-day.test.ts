// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { faultsOf, faultsText } from '../../../src/console/views/faults.ts';
import { incidentPlots } from '../../../src/console/views/incident-plots.ts';
import { type AnyIncident, PARSERS } from '../../../src/console/views/objects.ts';
import { countPods, podTotalsOf } from '../../../src/console/views/pods.ts';
import { statesFrom } from '../../../src/console/views/workloads.ts';
import type { KubeObject } from '../../../src/kubernetes/client/resource.ts';
import { BAD_DAY, badDayReader, badDayView } from '../../fixtures/console/bad-day.ts';
import { StoredRequest } from '../../fixtures/console/stored-request.ts';
import { CannedTransport, say } from '../cli/canned-cluster.ts';

describe('a request', () => {
  const requestFor = async (mayRead: boolean) =>
    (await badDayView('approvals', { namespace: 'pending' }, badDayReader(mayRead))).pending.value!
      .rows[0]!;

  it('begins with the image, ends with checksums and labels, and lists its warnings', async () => {
    const { fields = [], warnings } = await requestFor(true);
    expect(fields[0]).toMatchObject({
      object: 'Deployment web',
      now: 'registry.example.com/web:1.2.0',
      after: 'registry.example.com/web:1.1.0',
    });
    expect(fields.map(({ isMinor }) => Number(isMinor)).join('')).toBe('0000111111');
    expect(warnings).toEqual(
      ['intended', 'are replaced', 'helm rollback'].map((each) => expect.stringContaining(each)),
    );
  });

  it('has the same fields without values for a user who may not read them', async () => {
    expect((await requestFor(false)).fields).toEqual(
      (await requestFor(true)).fields?.map(({ now, after, ...field }) => field),
    );
  });

  it('does not call the trial of a limit irreversible', async () => {
    const inPlace = { undo: undefined, undoUnavailableReason: 'It is set back.' };
    const objects = BAD_DAY.map(Object).map((each) =>
      each.kind === 'HealingAction'
        ? { ...each, spec: { ...each.spec, ...inPlace }, status: { phase: 'AwaitingApproval' } }
        : each,
    );
    const { pending } = await badDayView(
      'approvals',
      { namespace: 'trial' },
      badDayReader(true, objects),
    );
    expect(pending.value?.rows[0]?.warnings).toContain('It is set back');
  });

  it('has both images of a rollback whose Incident saw the release', async () => {
    const objects = BAD_DAY.map((each) =>
      each.kind === 'HealingAction' ? { ...each, status: { phase: 'AwaitingApproval' } } : each,
    );
    const { pending } = await badDayView(
      'approvals',
      { namespace: 'flux' },
      badDayReader(true, objects),
    );
    expect(pending.value?.rows[0]?.fields?.[0]).toMatchObject({
      now: 'registry.example.com/web:1.2.0',
      after: 'registry.example.com/web:1.1.0',
    });
  });

  it('has the fields of a rollback', async () => {
    const { pending } = await new StoredRequest('rollback-approval').view('approvals');
    expect(pending.value?.rows[0]?.fields?.[0]?.path).toMatch(/^containers\[/);
  });
});

const INCIDENTS = (BAD_DAY as unknown as readonly KubeObject[])
  .filter(({ kind }) => kind === 'Incident')
  .flatMap(PARSERS.incidents);
const inNamespace = (name: string) =>
  INCIDENTS.filter(({ metadata }) => metadata.namespace === name);
const DEPLOY = inNamespace('pending')[0]!;
const copyOf = (incident: AnyIncident, metadata: object, status: object = {}) =>
  ({
    ...incident,
    metadata: { ...incident.metadata, ...metadata },
    status: { ...incident.status, ...status },
  }) as AnyIncident;

describe('the lists', () => {
  const rowsOf = async (params = {}) => (await badDayView('overview', params)).faults.value!.rows;

  it('have every open Incident once, and victims under their causes', async () => {
    const [rows, { broken }] = [await rowsOf(), await badDayView('overview')];
    const names = (all: readonly { name: string }[]) => all.map(({ name }) => name).sort();
    expect(names(rows.flatMap((row) => [row, ...row.related]))).toEqual(names(broken.value!.rows));
    expect(
      rows
        .filter(({ related }) => related.length > 0)
        .map(({ workload }) => workload.name)
        .sort(),
    ).toEqual(['n1', 'policy', 'tls']);
  });

  it('find a cause by its victim, and sort by duration', async () => {
    expect(await rowsOf({ search: ' Blog/web  lost' })).toMatchObject([{ object: 'Node n1' }]);
    const durations = (await rowsOf({ sort: 'longest' })).map(({ durationMs }) => durationMs);
    expect(durations).toEqual(durations.toSorted((a, b) => b - a));
  });

  it('keep apart namesakes in two namespaces, and two failures of one node', () => {
    const own = [
      DEPLOY,
      ...inNamespace('blog').filter(({ status }) => !status?.outage?.causedBy?.shared),
    ];
    expect(
      faultsOf([
        ...own,
        ...own.map((each) =>
          JSON.parse(JSON.stringify(each).replaceAll(/"(blog|pending)"/g, '"other"')),
        ),
      ]),
    ).toHaveLength(4);
    const node = inNamespace('homeostat-system').find(
      ({ status }) => status?.state === 'Resolved',
    )!;
    expect(
      faultsOf([node, copyOf(node, { name: 'again' }, { openedAt: '2027-02-01T00:00:00Z' })]),
    ).toHaveLength(2);
  });

  it('count one change as one fault, which has recovered when its last Incident has', () => {
    const healed = (minute: number) =>
      copyOf(
        DEPLOY,
        { name: `web-${minute}` },
        {
          state: 'Resolved',
          reason: 'Effective',
          outcome: 'Healed',
          actions: [],
          closedAt: `2027-01-01T14:${minute}:41Z`,
        },
      );
    expect(faultsText([38, 40, 42].map(healed))).toMatch(/^1 fault .* 3 Incidents .* 7 minutes/);
    expect(faultsOf(inNamespace('charts')).map(({ length }) => length)).toEqual([3]);
    expect(faultsText([healed(38), DEPLOY])).not.toContain('recover');
  });

  it('keep the released state of a workload, and add that its release fails requests', () => {
    const infer = statesFrom({
      incidents: [DEPLOY],
      holds: [],
      invariants: [],
      isCertain: true,
      nowMs: 0,
    });
    expect(infer({ ...DEPLOY.spec.subject.workload, namespace: 'pending' }, null)).toMatchObject({
      state: 'Degraded',
      failsRequests: true,
    });
  });

  it('add up the running pods of all revisions of a workload', () => {
    const pod = (owner: string, image: string, status: string, phase = 'Running'): KubeObject =>
      Object({
        metadata: { name: 'pod', ownerReferences: [{ kind: 'ReplicaSet', name: owner }] },
        spec: { containers: [{ name: 'app', image }] },
        status: {
          phase,
          conditions: [{ type: 'Ready', status }],
          containerStatuses: [{ restartCount: 2 }],
        },
      });
    const totals = countPods([
      pod('web-a', 'r.example:5000/web:1', 'True'),
      pod('web-b', 'web:2@sha256:ab', 'False'),
      pod('web-b', 'web:2', 'False', 'Failed'),
      pod('web-api-a', 'api:3', 'True'),
    ]);
    expect(podTotalsOf({ namespace: 'shop', kind: 'Deployment', name: 'web' }, totals)).toEqual({
      ready: 1,
      total: 2,
      restarts: 4,
      versions: ['1', '2'],
    });
  });
});

describe('the short form', () => {
  const shortOf = async ({ metadata: { namespace, name } }: AnyIncident) =>
    (await badDayView('incident', { namespace, name })).incident.value!;

  it('has one figure and a short cause for every stored Incident', async () => {
    for (const incident of INCIDENTS) {
      const { cause, impact, error } = await shortOf(incident);
      expect(`${impact} ${cause} ${error}`.split('%').length, cause).toBeLessThanOrEqual(2);
      expect(cause.split(' ').length, cause).toBeLessThanOrEqual(30);
    }
  });

  it('names a deploy as one suspect, and keeps the doubt', async () => {
    expect(await shortOf(DEPLOY)).toMatchObject({
      cause: expect.stringMatching(
        /^Possibly .* shop: web went from 1.1.0 to 1.2.0, and ConfigMap web-config changed\.$/,
      ),
      error: 'GET /items fails with "HTTP 500"',
    });
  });

  it('blames no part of a deploy that changed both image and settings', async () => {
    const both = inNamespace('charts')[0]!;
    expect(both.status?.diagnosis?.cause).toMatchObject({ kind: 'Configuration', percent: 99 });
    expect(await shortOf(both)).toMatchObject({
      title: expect.stringMatching(/^Bad deploy of app-\d$/),
      inFull: { cause: expect.not.stringContaining('99 %') },
    });
    expect((await shortOf(DEPLOY)).title).toBe('Bad deploy of web (suspected)');
    for (const single of [...inNamespace('second'), ...inNamespace('flux')])
      expect((await shortOf(single)).title).not.toContain('deploy');
  });

  it('keeps the doubt and the example of a fault of the platform', async () => {
    const node = INCIDENTS.find(({ status }) => status?.platform?.reason === 'PodsFailOnNode')!;
    expect(await shortOf(node)).toMatchObject({
      cause: expect.stringContaining('not certain'),
      error: expect.stringMatching(/^pod .*CrashLoopBackOff$/),
    });
  });

  it('still says what was observed if no harm was measured', async () => {
    expect((await shortOf(inNamespace('flux')[0]!)).error).toMatch(/Ready|terminat/);
  });

  it('follows a trial only if it helped', async () => {
    expect((await shortOf(inNamespace('ledger')[0]!)).cause).toMatch(/pods of cart.*trial/);
    expect((await shortOf(inNamespace('legacy')[0]!)).cause).not.toContain('trial');
  });

  it('has one start in the impact, the facts and the timeline', async () => {
    const downSince = '2027-01-01T14:34:10.000Z';
    const pods = { workload: 'web', ready: 0, desired: 2, downSince };
    const reader = badDayReader(true, [
      { ...copyOf(DEPLOY, {}, { harm: { pods } }), kind: 'Incident' },
    ]);
    const { namespace, name } = DEPLOY.metadata;
    expect(
      (await badDayView('incident', { namespace, name }, reader)).incident.value,
    ).toMatchObject({
      sinceMs: Date.parse(downSince),
      timeline: expect.arrayContaining([{ atMs: Date.parse(downSince), text: expect.any(String) }]),
    });
  });

  it('plots the recovery before the trial, and marks the earlier diagnosis', async () => {
    const { plots, diagnosis } = await shortOf(inNamespace('ledger')[0]!);
    expect(plots.value?.findIndex(({ title }) => title.startsWith('Trial'))).toBe(1);
    expect(diagnosis?.isBeforeTrial).toBe(true);
  });

  it('is what `status` prints, with each warning once', async () => {
    const objects = BAD_DAY.map((object) => ({
      in: `${object.kind.toLowerCase()}s`,
      object: Object(object),
    }));
    const { out } = await say(new CannedTransport(objects), ['status', '-A'], {
      columns: null,
    });
    expect(out).toContain((await shortOf(DEPLOY)).cause);
    expect(out.match(/may have been intended/g)).toHaveLength(1);
  });
});

it.each([
  [{ service: 'web' }, 0, ['perSecond']],
  [{ reason: 'ResponsesStopped' }, 0.002, ['perSecond']],
  [{ service: 'web' }, 0.5, ['ratio', 'perSecond']],
  [undefined, 0, ['ratio', 'perSecond']],
  [{ reason: 'Crashing' }, 0, ['perSecond']],
  [{ reason: 'Crashing' }, 0.5, ['ratio', 'perSecond']],
])('plots the outage %j, with a share of %d failing, as %j', (outage, share, units) => {
  const incident = Object(
    BAD_DAY.find(
      ({ kind, metadata }) => kind === 'Incident' && Object(metadata).namespace === 'pending',
    ),
  );
  const pods = { workload: 'web', ready: 0, desired: 1, downSince: incident.spec.since };
  const harm = Object(outage).reason === 'Crashing' ? { pods } : undefined;
  const fromMs = Date.parse(incident.spec.since);
  const lines = [
    { quantity: 'errors', values: [0, share, null] },
    { quantity: 'rate', values: [9, 1, 0] },
  ] as const;
  const series = { fromMs, stepMs: 10_000, points: 3, lines };
  const plots = incidentPlots(
    { ...incident, status: { ...incident.status, outage, harm } },
    [],
    series,
    fromMs,
  );
  expect(plots.map(({ unit }) => unit)).toEqual(units);
});
