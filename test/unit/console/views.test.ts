// SPDX-License-Identifier: Apache-2.0
// The views of objects that released operators have stored, and of variations of them.
import { describe, expect, it } from 'vitest';
import { encodePlot } from '../../../src/api/incident-plot.ts';
import type {
  CoverageState,
  WatchedCoverage,
} from '../../../src/base/domain/telemetry/coverage.ts';
import type { ViewName } from '../../../src/console/model/protocol.ts';
import type { Reader } from '../../../src/console/reader.ts';
import { readView } from '../../../src/console/screens.ts';
import { guards } from '../../../src/control/safety/guards/index.ts';
import { requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import * as records from '../../fixtures/api/records.ts';
import { LOST_UPDATE } from '../../fixtures/console/findings.ts';
import { fixedReader, NO_OPERATOR, SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { Fleet } from '../../fixtures/console/fleet.ts';
import {
  RELEASES,
  releasedObjects,
  releasedSnapshot,
} from '../../fixtures/released/read-released.ts';

const view = <Name extends ViewName>(name: Name, reader: Reader, params = {}) =>
  readView(name, params, { reader, settings: SETTINGS });
const stored = (name: string) => releasedSnapshot('cabea28', name).items;

const OPENED = records.incidentStatus.openedAt;
const OPENED_MS = Date.parse(OPENED);
const inShop = (name: string) => ({
  name,
  namespace: 'shop',
  uid: name,
  resourceVersion: '1',
  generation: 1,
  creationTimestamp: OPENED,
});
const ID = { namespace: 'shop', name: records.incident.metadata.name };
const incident = (status: object, spec: object = {}, name = ID.name) => ({
  kind: 'Incident',
  metadata: inShop(name),
  spec: { ...records.incident.spec, ...spec },
  status: { ...records.incidentStatus, state: 'Open', ...status },
});
const action = (status: object, spec: object = {}) => ({
  kind: 'HealingAction',
  metadata: inShop('restart'),
  spec: { ...records.healingAction.spec, ...spec },
  status,
});
const detail = async (objects: readonly object[], more: Partial<Reader> = {}) => {
  const { value, missing } = (await view('incident', fixedReader(objects, more), ID)).incident;
  if (value === undefined) throw new Error(missing.message);
  return value;
};

const covered = (state: CoverageState, triggers: Omit<WatchedCoverage['triggers'], 'findings'>) => {
  const signal = { state, pods: 1, newestMs: 1 };
  const signals = { traces: signal, red: signal, resources: signal, logs: signal };
  const workload = { ...records.incident.spec.subject.workload, namespace: 'shop' };
  const rows = [{ workload, pods: 3, signals, triggers: { ...triggers, findings: [] } }];
  return { coverage: async () => ({ value: { rows, omitted: 0 } }) };
};
const WATCHED = covered('Present', { total: 1, evaluated: 1 });

it.each(RELEASES)(
  'opens every screen and every Incident that release %s stored',
  async (release) => {
    const objects = releasedObjects(release).map((each) => ({
      ...each,
      metadata: { ...each.metadata, resourceVersion: '1' },
    }));
    const reader = fixedReader(objects);
    for (const name of ['session', 'overview', 'approvals', 'policies', 'quorum'] as const)
      expect((await view(name, reader)).missing, name).toEqual([]);
    for (const { metadata, status } of objects.filter(({ kind }) => kind === 'Incident')) {
      const { value } = (await view('incident', reader, metadata)).incident;
      expect(value?.postMortem.markdown, metadata.name).toContain('## Timeline');
      // Releases before 3cc8642 stored no plot. From 81d9290 on, an outage has its replicas to draw instead.
      const hasOwnPlot = status['plot'] ?? Object(status['outage']).replicas;
      // A trial has its measurements to draw.
      const hasTrial = objects.some(
        ({ spec }) => spec?.['trial'] && Object(spec['incidentRef']).name === metadata.name,
      );
      if (hasOwnPlot === undefined && !hasTrial) expect(value?.plots.missing).toBeDefined();
    }
  },
);

describe('the overview', () => {
  const forbidden = { ...NO_OPERATOR, reason: 'Forbidden' } as const;

  it('is green for a watched workload with telemetry and no Incident', async () => {
    expect(await view('overview', fixedReader([], WATCHED))).toMatchObject({
      headline: { health: 'ok' },
      totals: { value: { Healthy: 1, Unknown: 0, pods: 3 } },
      unobserved: { value: { rows: [] } },
    });
  });

  it.each<readonly [string, Partial<Reader>]>([
    ['no operator answers', {}],
    ['telemetry has stopped', covered('Stale', { total: 1, evaluated: 1 })],
    ['no trigger watches the workload', covered('Present', { total: 0, evaluated: 0 })],
    ['its triggers lack data', covered('Present', { total: 2, evaluated: 0 })],
    ['Incidents cannot be read', { ...WATCHED, list: async () => ({ missing: forbidden }) }],
    ['the operator has no leader', { ...WATCHED, problems: async () => [NO_OPERATOR] }],
  ])('is not green if %s', async (_, more) => {
    const { headline, totals } = await view('overview', fixedReader([], more));
    expect([headline.health, totals.value?.Healthy ?? 0]).toEqual(['unknown', 0]);
  });

  it('is not green if an Incident cannot be parsed', async () => {
    const overview = await view('overview', fixedReader([incident({ state: 'Newer' })], WATCHED));
    expect(overview.missing).toMatchObject([{ what: 'incidents' }]);
    expect([overview.headline.health, overview.totals.value?.Healthy]).toEqual(['unknown', 0]);
  });

  it('sorts the worst first, and calls only a verified fix healed', async () => {
    const objects = [
      incident({ state: 'Mitigating' }, {}, 'mitigating'),
      incident({}, {}, 'open'),
      incident({ state: 'Escalated' }, {}, 'escalated'),
      incident(
        { state: 'Resolved', reason: 'Effective', closedAt: '2026-06-01T13:00:00Z' },
        {},
        'fixed',
      ),
      incident({ state: 'Resolved', reason: 'SubjectGone', closedAt: OPENED }, {}, 'gone'),
    ];
    const { broken, healed, workloads } = await view('overview', fixedReader(objects, WATCHED));
    expect(broken.value?.rows.map(({ name }) => name)).toEqual(['escalated', 'open', 'mitigating']);
    expect(healed.value?.rows.map(({ state }) => state.health)).toEqual(['ok', 'unknown']);
    expect(workloads.value?.rows[0]?.state).toBe('Recovering');
    const other = await view('overview', fixedReader(objects, WATCHED), { namespace: 'other' });
    expect([other.broken.value?.rows, other.workloads.value?.rows]).toEqual([[], []]);
  });

  it.each([
    [undefined, 'Failing', 'Affected by db'],
    ['higher traffic could explain it', 'AtRisk', 'Affected, root cause not confirmed'],
  ])(
    'is not green for a cause without a firing trigger (doubt: %s)',
    async (doubt, state, text) => {
      const { uid } = records.incident.spec.subject.workload;
      const stateOf = async (causeUid: string, victimUid: string) => {
        const diagnosis = {
          since: OPENED,
          doubt,
          others: [],
          evidence: [],
          symptoms: [],
          advice: '',
          cause: { name: 'db', workloadUid: causeUid, kind: 'Slow', percent: 95 },
          chain: [{ name: 'cart', workloadUid: victimUid, through: 'db', suffers: '' }],
        };
        const { subject } = records.incident.spec;
        const elsewhere = {
          detector: 'ErrorRate',
          subject: { ...subject, workload: { ...subject.workload, name: 'x', uid: 'x' } },
        };
        const reader = fixedReader([incident({ diagnosis }, elsewhere)], WATCHED);
        const own = await view('workload', reader, { ...subject.workload, namespace: 'shop' });
        expect(own.incidents).toHaveLength(1);
        return (await view('overview', reader)).workloads.value?.rows[0];
      };
      expect((await stateOf(uid, 'y'))?.state).toBe(state);
      expect(await stateOf('y', uid)).toMatchObject({ state: 'Degraded', reason: text });
    },
  );

  it('is not green while a trigger fires, even without an Incident', async () => {
    const fleet = new Fleet(3, 1);
    fleet.run(60);
    fleet.run(60, [1]);
    const { headline, workloads } = await view('overview', fixedReader([], fleet.reader()));
    expect(headline.health).toBe('warning');
    expect(workloads.value?.rows[0]).toMatchObject({
      name: 'service-1',
      state: 'Failing',
    });
  });

  it('ranks a race below an outage', async () => {
    const objects = [incident({}, { detector: 'Race' }, 'race'), incident({}, {}, 'leak')];
    const { broken } = await view('overview', fixedReader(objects, WATCHED));
    expect(broken.value?.rows.map(({ name }) => name)).toEqual(['leak', 'race']);
  });

  it('shows who has paused everything, also on the screen of one namespace', async () => {
    const annotations = { 'homeostat.dev/freeze': 'alice' };
    const reader = fixedReader([
      { kind: 'Namespace', metadata: { name: SETTINGS.operatorNamespace, annotations } },
      { kind: 'Namespace', metadata: { name: 'shop' } },
    ]);
    const paused = { target: { scope: 'everything' }, by: ['alice'] };
    expect((await view('overview', reader)).pause.value).toMatchObject(paused);
    expect(await view('overview', reader, { namespace: 'shop' })).toMatchObject({
      pause: { value: { target: { scope: 'namespace', name: 'shop' }, by: [] } },
      otherPauses: [paused],
    });
  });
});

describe('an Incident', () => {
  const verdicts = async (...objects: readonly object[]) =>
    Object.fromEntries(
      (await detail(objects)).guards?.rows.map(({ id, verdict }) => [id, verdict]) ?? [],
    );

  it('shows how far the guards got', async () => {
    expect(await verdicts(incident({ reason: 'Detected' }))).toEqual({});
    const refused = { recurrence: 'passed', cooldown: 'refused', budget: 'notEvaluated' };
    expect(await verdicts(incident({ reason: 'Cooldown' }))).toMatchObject(refused);
    const previousRefusal = { reason: 'Cooldown', message: '' };
    expect(await verdicts(incident({ state: 'Resolved', previousRefusal }))).toMatchObject(refused);
    expect(await verdicts(incident({ reason: 'MinHealthy' }))).toMatchObject({
      'minHealthy or quorum': 'refused',
    });
    expect(Object.values(await verdicts(incident({ reason: 'FactMissing' })))).not.toContain(
      'passed',
    );
    const resized = await verdicts(
      incident({}),
      action({ phase: 'Succeeded' }, { action: { resize: {} } }),
    );
    expect(Object.keys(resized)).toEqual(guards.map(({ id }) => id));
    expect(resized).toMatchObject({ budget: 'passed', cooldown: 'exempt' });
    const blocked = { phase: 'Blocked', reason: 'Cooldown' };
    expect(await verdicts(incident({ reason: 'Cooldown' }), action(blocked))).toMatchObject(
      refused,
    );
  });

  it('draws its stored plot without an operator, with onset, trend, action and verification', async () => {
    const at = (seconds: number): string => new Date(OPENED_MS + 1_000 * seconds).toISOString();
    const line = { quantity: 'memory', container: 'app', limitBytes: 1_000 } as const;
    const plot = encodePlot({
      fromMs: OPENED_MS - 20_000,
      stepMs: 10_000,
      points: 5,
      lines: [
        { ...line, podUid: 'u-1', values: [300, 400, 500, null, null] },
        { ...line, podUid: 'u-9', values: [null, null, null, 100, 100] },
      ],
    });
    const measures = {
      floorBytes: '500',
      slopeBytesPerSecond: '10',
      trendAgeMs: '20000',
      limitBytes: '800',
    };
    const verification = { startedAt: at(10), samples: 2, verdict: 'Effective' };
    const { plots } = await detail([
      incident({ state: 'Resolved', closedAt: at(20), plot }),
      action(
        { phase: 'Succeeded', actedAt: at(5), finishedAt: at(20), verification },
        { cause: { ...records.healingAction.spec.cause, measures } },
      ),
    ]);
    expect(plots.value).toMatchObject([
      {
        series: [
          { role: 'observed', values: [300, 400, 500, null, null, null] },
          { role: 'replacement', values: [null, null, null, 100, 100, null] },
          { role: 'trend', values: [300, 400, 500, 600, 700, 800] },
        ],
        limits: [{ value: 1_000 }, { value: 800 }],
        markers: [-20, 0, 5, 20].map((seconds) => ({ atMs: Date.parse(at(seconds)) })),
        windows: [{ fromMs: Date.parse(at(10)), toMs: Date.parse(at(20)), result: 'Effective' }],
      },
    ]);
  });

  it('plots what its detector measures before the requests, with the rollout and the trend', async () => {
    const plot = encodePlot({
      fromMs: OPENED_MS - 20_000,
      stepMs: 10_000,
      points: 3,
      rolloutsMs: [OPENED_MS - 15_000],
      lines: [
        { quantity: 'rate', values: [1, 1, 1] },
        { quantity: 'volume', values: [0.7, 0.75, 0.8] },
      ],
    });
    const measures = { usedShare: '0.8', fullInMs: '20000' };
    const evidence = [
      { quantity: '', classification: '', summary: '', observedAt: OPENED, measures },
    ];
    const spec = { since: OPENED, detector: 'VolumeFilling' };
    const { plots } = await detail([incident({ plot, evidence }, spec)]);
    expect(plots.value?.map(({ unit }) => unit)).toEqual(['ratio', 'perSecond']);
    const [measured, trend] = plots.value?.[0]?.series ?? [];
    expect(measured?.values.slice(0, 3)).toEqual([0.7, 0.75, 0.8]);
    expect(trend?.values.slice(1, 5)).toEqual([null, 0.8, 0.9, 1]);
    expect(plots.value?.[0]?.markers[0]).toMatchObject({
      kind: 'rollout',
      atMs: OPENED_MS - 15_000,
    });
  });

  it('keeps text from workloads out of links and Markdown', async () => {
    const text = '<img src=x> [click](https://evil.example) `x` | @all\n# Heading';
    const link = (name: string, through: string) => ({ name, through, suffers: text });
    const diagnosis = {
      since: OPENED,
      cause: { name: 'db', kind: 'Rollout', percent: 95 },
      others: [],
      chain: [link('web', 'cart'), link('cart', 'db')],
      evidence: [{ text, traceIds: ['abc123', '../../logout'] }],
      symptoms: [],
      advice: text,
    };
    const lane = { route: text, traceId: '../../logout' };
    const interleaving = { lanes: [lane, lane], steps: [{ lane: 0, offsetMs: 0, text }] };
    const concurrency = [
      { ...LOST_UPDATE, subject: text, summary: text, remedies: [text], interleaving },
    ];
    const found = await detail([
      incident({ diagnosis, concurrency, message: text }, { since: OPENED }),
    ]);
    expect(found.findings).toMatchObject([
      { isProven: false, interleaving: { lanes: [{ trace: { url: null } }, {}] } },
    ]);
    expect(found.postMortem.markdown).toMatch(
      /^## Lost update \(suspected\).*\n\n.+\n\n {4}.*A: /m,
    );
    expect(found.evidence).toMatchObject([
      { text: '', traces: [{ url: 'https://traces.example/abc123' }, { url: null }] },
    ]);
    expect(found.diagnosis?.chain).toMatchObject([
      { name: 'cart', depth: 1 },
      { name: 'web', depth: 2 },
    ]);
    const unescaped = found.postMortem.markdown.replaceAll(/^ {4}.*|\\./gm, '');
    expect(unescaped).not.toMatch(/<img|\[click|https:\/\/evil|`|@all|^# Heading/m);
  });
});

describe('approvals', () => {
  it.each([
    ['restart-approval', 'healingaction', 'HealingAction', false],
    ['scaling-approval', 'replicahold', 'ReplicaHold', false],
    ['replacement-approval', 'quorumgroup', 'QuorumGroup', true],
  ] as const)(
    'names the same request as the command line: %s',
    async (name, kind, objectKind, deletesData) => {
      const { id, uid } = requestOf(
        kind,
        stored(name).find((each) => each.kind === objectKind),
      );
      const rows = (await view('approvals', fixedReader(stored(name)))).pending.value?.rows;
      expect(rows).toMatchObject([{ request: { kind, id, uid }, deletesData }]);
      expect(rows?.[0]?.steps.length).toBeGreaterThan(0);
      // An Incident that only carries the request is no failure.
      const { openIncidents } = await view('session', fixedReader(stored(name)));
      expect(openIncidents).toBe(kind === 'healingaction' ? 1 : 0);
    },
  );

  it('shows exactly the requests that would be sent', async () => {
    const objects = stored('rollback-approval');
    const { intents } = Object(objects.find(({ kind }) => kind === 'HealingAction')?.spec);
    const [row] = (await view('approvals', fixedReader(objects))).pending.value?.rows ?? [];
    const sent = (steps: readonly { path: string | null; body: string | null }[] = []) =>
      steps.map(({ path, body }) => [path, JSON.parse(body ?? 'null')]);
    expect(sent(row?.steps)).toEqual(sent(intents));
  });
});

it('raises the mode of the policy of the chart through Helm, and says what that will need', async () => {
  const metadata = {
    ...inShop('homeostat-recommended'),
    labels: { 'app.kubernetes.io/name': 'homeostat' },
    annotations: { 'meta.helm.sh/release-name': 'h', 'meta.helm.sh/release-namespace': 'ops' },
  };
  const status = { conditions: [{ type: 'PermittedToAct', status: 'False', message: 'patch' }] };
  const policy = { kind: 'HealingPolicy', metadata, spec: { mode: 'DryRun' }, status };
  const { policies } = await view('policies', fixedReader([policy]));
  const command = expect.stringMatching(/^helm upgrade h .* -n ops .*\.mode=Approve$/);
  expect(policies.value?.rows).toMatchObject([{ neededToAct: 'patch', promote: { command } }]);
});

it('counts what a policy would have done, what blocked it, and how that ended', async () => {
  const closed = { state: 'Resolved', closedAt: OPENED };
  const previousRefusal = { reason: 'OutsideWindow', message: 'closed' };
  const { policies } = await view(
    'policies',
    fixedReader([
      {
        kind: 'HealingPolicy',
        metadata: { ...inShop('leaks'), uid: 'p-1' },
        spec: { mode: 'DryRun' },
      },
      incident({ ...closed, reason: 'SubjectGone' }),
      action({ phase: 'Simulated' }, { mode: 'DryRun' }),
      incident(
        { ...closed, reason: 'SignalCleared', outcome: 'GoneByItself', previousRefusal },
        {},
        'cleared',
      ),
      incident({ ...closed, reason: 'SignalCleared', outcome: 'FixedBySomeone' }, {}, 'by-hand'),
      incident({ reason: 'OutsideWindow' }, {}, 'open'),
      incident({}, { policyRef: { name: 'other', uid: 'p-2', generation: 1 } }, 'foreign'),
    ]),
  );
  expect(policies.value?.rows).toMatchObject([
    {
      responses: { acted: 0, wouldHaveActed: 1, blocked: 2, none: 1 },
      endings: { podGone: 1, clearedByItself: 1, fixedBySomeone: 1, open: 1, healed: 0 },
      blockedBy: [{ reason: 'OutsideWindow', count: 2 }],
      promote: { mode: 'Approve' },
    },
  ]);
});

it('shows the steps of a repair, and does not trust a verdict that is out of date', async () => {
  const groupAt = async (time: string) =>
    (await view('quorum', fixedReader(stored('recovery'), { nowMs: Date.parse(time) }))).groups
      .value?.rows[0];
  const current = await groupAt('2026-12-26T13:55:00Z');
  expect(current).toMatchObject({
    verdict: { health: 'critical' },
    repair: { state: { text: 'Running' } },
  });
  expect(current?.members).toMatchObject([{ links: ['self'] }]);
  expect((await groupAt('2026-12-26T14:00:00Z'))?.verdict.health).toBe('unknown');
});
