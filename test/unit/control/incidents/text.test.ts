// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { HealingAction } from '../../../../src/api/healing-action.ts';
import {
  INCIDENT_OUTCOMES,
  type IncidentStatus,
  incidentStatusSchema,
} from '../../../../src/api/incident.ts';
import { fieldText } from '../../../../src/base/domain/diagnosis/change.ts';
import { timeText } from '../../../../src/base/domain/runtime/clock.ts';
import { suspectsOf } from '../../../../src/control/incidents/text/diagnosis.ts';
import type { IncidentFacts } from '../../../../src/control/incidents/text/facts.ts';
import { furtherEvidence } from '../../../../src/control/incidents/text/further-evidence.ts';
import { releaseName } from '../../../../src/control/incidents/text/release.ts';
import { stateText } from '../../../../src/control/incidents/text/response.ts';
import { withText } from '../../../../src/control/incidents/text/stored.ts';
import { summaryOf } from '../../../../src/control/incidents/text/summary.ts';
import { periodText } from '../../../../src/control/incidents/text/time.ts';
import { timelineOf } from '../../../../src/control/incidents/text/timeline.ts';
import { typedRow } from '../../../fixtures/console/with-fields.ts';
import { SPEC } from '../healing/execute/protocol/records.ts';

const OPENED_MS = Date.parse('2026-03-01T02:10:00Z');
const at = (minute: number): string => timeText(OPENED_MS + minute * 60_000);
const read = (facts: IncidentFacts, minute: number) =>
  summaryOf(facts, { nowMs: OPENED_MS + minute * 60_000, medium: 'message' });

const STORED = { nowMs: 0, medium: 'stored' } as const;
const COUNTDOWN = 'app: out of memory in about 30m';
const COUNTS = { count: 1, pods: 1, crashes: 0, replacements: 0, replacementsAfterKill: 0 };

/** A leak that was seen at minute 100, with 30 minutes left. */
const leak = (status: Partial<IncidentStatus>, actions: HealingAction[] = []): IncidentFacts => ({
  metadata: { name: 'incident-1', namespace: 'shop' },
  spec: {
    policyRef: SPEC.policyRef,
    detector: 'MemoryLeak',
    trigger: 'leak',
    subject: { workload: SPEC.workload, pod: SPEC.target, container: 'app', restartCount: 0 },
  },
  status: {
    state: 'Open',
    openedAt: at(0),
    cause: { type: 'MemoryLeak', summary: COUNTDOWN },
    evidence: [
      {
        quantity: 'memory',
        classification: 'leak',
        observedAt: at(100),
        summary: COUNTDOWN,
        measures: { ...SPEC.cause.measures, ttoMedianTimeToOomMs: '1800000' },
      },
    ],
    ...status,
  },
  actions,
});

it('gives the count of kills, the outcome, and an estimate only while it holds', async () => {
  const outcomes = fc.option(fc.constantFrom(...INCIDENT_OUTCOMES), { nil: undefined });
  const [killed, now] = [fc.integer({ min: 1, max: 110 }), fc.integer({ min: 110, max: 160 })];
  await fc.assert(
    fc.property(
      fc.integer({ min: 2, max: 500 }),
      killed,
      now,
      outcomes,
      (oomKills, killedAt, minute, outcome) => {
        const facts = leak({
          occurrences: { ...COUNTS, oomKills, lastKilledAt: at(killedAt), lastSeenAt: at(100) },
          ...(outcome && { state: 'Resolved', outcome, closedAt: at(110) }),
        });
        const summary = read(facts, minute);
        const holds = outcome === undefined && killedAt < 100;
        const left = /in about (\d+) minute/.exec(summary.impact)?.[1];
        expect(left).toBe(holds && minute < 130 ? String(130 - minute) : undefined);
        expect(summary.impact).toContain(`OOM-killed ${oomKills} times since 02:10`);
        if (outcome) expect(summary.response).toContain(stateText(facts.status));
        expect(furtherEvidence(facts, STORED, true)).toEqual([]);

        const stored = incidentStatusSchema.parse(withText(facts, Date.parse(at(minute))));
        expect(JSON.stringify(stored.summary)).not.toMatch(/in about|undefined|NaN/);
        expect(stored.cause?.summary === COUNTDOWN).toBe(holds);
        expect(withText({ ...facts, status: stored }, Date.parse(at(minute)))).toEqual(stored);
        const times = timelineOf({ ...facts, status: stored }).map(({ atMs }) => timeText(atMs));
        expect(times).toContain(at(killedAt));
      },
    ),
  );
});

it.each([
  [at(104), /^Decide within about 4 minutes /],
  [at(99), /^Decide now/],
  [undefined, /^Decide as soon as you can\. The request expires at 02:10 UTC on 2 Mar/],
])('gives the real deadline of a request: %s', (decideBy, text) => {
  const request = {
    metadata: { name: 'restart-1', namespace: 'shop', uid: 'u', creationTimestamp: at(0) },
    spec: { ...SPEC, mode: 'Approve' },
    status: { phase: 'AwaitingApproval', approval: { deadline: at(1_440) }, decideBy },
  } as HealingAction;
  const { todo, commands } = read(leak({ reason: 'AwaitingApproval' }, [request]), 100);
  expect(todo).toMatch(text);
  expect(commands).toEqual([expect.stringContaining('approve healingaction/restart-1')]);
});

it.each([
  ['Verifying', SPEC.target.uid, false],
  ['Verifying', 'an earlier pod', true],
  ['Failed', SPEC.target.uid, true],
])(
  'expects no OOM kill of a replaced pod whose last sample came later: %s, %s',
  (phase, uid, isExpected) => {
    const restart = {
      metadata: { name: 'restart-1', namespace: 'shop', uid: 'u', creationTimestamp: at(98) },
      spec: { ...SPEC, target: { ...SPEC.target, uid } },
      status: { phase, actedAt: at(99) },
    } as HealingAction;
    const { impact } = read(leak({ state: 'Mitigating' }, [restart]), 101);
    expect(impact.includes('29 minutes')).toBe(isExpected);
  },
);

it.each([
  ['Succeeded', 'succeeded'],
  ['Failed', 'failed'],
  ['Rejected', 'was rejected'],
])('says how an action has ended before its Incident has followed: %s', (phase, said) => {
  const restart = {
    metadata: { name: 'restart-1', namespace: 'shop', uid: 'u', creationTimestamp: at(98) },
    spec: SPEC,
    status: { phase },
  } as HealingAction;
  const { response } = read(leak({ state: 'Mitigating', reason: 'Settling' }, [restart]), 101);
  expect(response).toContain(`pod ${SPEC.target.name} ${said}`);
});

it('says that an action helped only for a while if the leak came back', () => {
  const occurrences = { ...COUNTS, oomKills: 1, lastSeenAt: at(100) };
  const facts = leak({ needsCodeFixSince: at(90), occurrences });
  expect(read(facts, 101).todo).toContain('helped only for a while');
  expect(timelineOf(facts).map(({ atMs }) => atMs)).toContain(Date.parse(at(90)));
});

it('says when a refusal ends, and when a replacement came after the kill', () => {
  const late = { replacements: 1, replacementsAfterKill: 1, oomKills: 1, lastSeenAt: at(100) };
  const facts = leak({
    reason: 'Cooldown',
    message: 'a pod was just replaced',
    blockedUntil: at(105),
    occurrences: { ...COUNTS, ...late },
  });
  expect(read(facts, 100).response).toMatch(/after an OOM kill.*03:55 UTC/);
  expect(read(facts, 106).response).not.toContain('03:55');
});

it('names the cause in the title, and gives no evidence twice', () => {
  const texts = ['redis: pod redis-0 is Pending', 'web: 9 % of requests fail'];
  const facts = leak({
    evidence: [],
    diagnosis: {
      cause: { name: 'redis', kind: 'Unavailable', percent: 99 },
      since: at(0),
      chain: [],
      others: [],
      symptoms: [],
      evidence: texts.map((text) => typedRow(text)),
      impact: { workload: 'web', text: '11 % of requests fail', severity: 110, observedAt: at(0) },
      advice: 'redis: add capacity.',
    },
  });
  const symptom = { ...facts, spec: { ...facts.spec, detector: 'ErrorRate' } };
  const summary = read(symptom, 1);
  expect(summary.title).toContain('redis');
  const all = JSON.stringify([summary, furtherEvidence(symptom, STORED, true)]);
  expect([all.match(/Pending/g)?.length, all.match(/requests fail/g)?.length]).toEqual([1, 1]);
});

it.each([
  [undefined, true],
  ['another suspect is as likely', false],
])(
  "gives the callers' symptom as the impact if the cause has the workload's own; doubt: %s",
  (doubt, isShown) => {
    const summary = 'web: SELECT takes 800 ms instead of 1 ms';
    const facts = leak({
      evidence: [
        {
          quantity: 'latency',
          workload: 'web',
          classification: 'slow',
          observedAt: at(0),
          summary,
          measures: {},
        },
      ],
      diagnosis: {
        cause: { name: 'web', kind: 'Rollout', percent: 95 },
        ...(doubt && { doubt }),
        since: at(0),
        chain: [
          { name: 'cart', through: 'web', suffers: 'GET /cart takes 900 ms instead of 9 ms' },
          {
            name: 'front',
            through: 'cart',
            suffers: 'GET / takes 950 ms instead of 20 ms',
          },
        ],
        others: [],
        symptoms: [],
        evidence: [{ text: summary, traceIds: [] }],
        advice: '',
      },
    });
    const { impact } = read({ ...facts, spec: { ...facts.spec, detector: 'Latency' } }, 1);
    expect(impact.includes('950 ms')).toBe(isShown);
    expect(impact.match(/front|cart/g)?.toSorted()).toEqual(['cart', 'front']);
  },
);

const diagnosed = (detector: string, kind: string, percent: number, doubt?: string, more = {}) => {
  const { name, uid: workloadUid } = SPEC.workload;
  const cause = { name, workloadUid, kind, percent };
  const symptoms = [{ workload: `shop/${name}`, detector }];
  const diagnosis = {
    since: at(0),
    cause,
    doubt,
    symptoms,
    others: [],
    chain: [],
    evidence: [],
    advice: '',
    ...more,
  };
  const occurrences = { ...COUNTS, oomKills: 2, lastSeenAt: at(1) };
  const facts = leak({ diagnosis, occurrences, evidence: [], cause: undefined });
  const spec = { ...facts.spec, detector, since: at(0) };
  return [read({ ...facts, spec }, 2).cause, ...suspectsOf(diagnosis)];
};

it.each([
  ['Code', undefined],
  ['Code', 'it is early'],
  ['Slow', undefined],
])('gives the left-over kind %s no probability; doubt: %s', (kind, doubt) => {
  for (const text of diagnosed('ErrorRate', kind, 98, doubt)) {
    expect(text).toMatch(/not known/);
    expect(text).not.toMatch(/Code|Slow|98/);
  }
});

const TRACED = { check: 'Telemetry', evidence: [{ text: 'calls fail', traceIds: ['ab'] }] };

it.each([
  ['the ranking of traces', true, undefined, TRACED],
  ['a cause in doubt', false, 'it is early', TRACED],
  ['metrics alone', false, undefined, { ...TRACED, evidence: [{ text: 'slow', traceIds: [] }] }],
  ['a contradicted cause', false, undefined, { ...TRACED, contradiction: 'db restarted' }],
  ['an overload', false, undefined, { ...TRACED, check: 'Overload' }],
  ['a change', false, undefined, { ...TRACED, check: 'Change' }],
  ['a stored diagnosis without a check', false, undefined, { ...TRACED, check: undefined }],
])('shows a percentage for %s: %s', (_, isShown, doubt, basis) => {
  const others = [{ name: 'other', kind: 'Database', percent: 37 }];
  const [cause, first, other] = diagnosed('ErrorRate', 'Database', 98, doubt, { ...basis, others });
  expect([cause, first].map((text) => text?.includes('98 %'))).toEqual([isShown, isShown]);
  expect(other).not.toContain('37');
});

it('gives a confirmed cause as suspected beside its contradiction', () => {
  const [cause] = diagnosed('ErrorRate', 'Surge', 99, undefined, { contradiction: 'db restarted' });
  expect(cause).toMatch(/^Possibly .*db restarted/);
});

it('names no first suspect at 0 %', () => {
  expect(diagnosed('ErrorRate', 'Database', 0, 'it is early')[0]).not.toMatch(
    /Possibly|Database|%/,
  );
});

it('says that a container which keeps terminating is OOM-killed', () => {
  expect(diagnosed('CrashLoop', 'Crash', 99)[0]).toContain('OOMKilled');
});

it.each([
  ['registry.test:5000/team/web:2.4.0', 'image web:2.4.0'],
  [`team/web:2.4.0@sha256:${'a'.repeat(64)}`, 'image web:2.4.0'],
  [`web@sha256:${'a'.repeat(64)}`, `image web@sha256:${'a'.repeat(12)}`],
])('names the release of %s', (to, name) => {
  const fields = [
    fieldText({ path: 'spec.template.spec.containers[app].image', from: 'web:1', to }),
  ];
  const { status } = leak({
    changes: [{ type: 'Template', kind: 'Deployment', name: 'web', fields }],
  });
  expect([releaseName(status, 'web'), releaseName(status, 'cart')]).toEqual([name, '']);
});

it.each([
  [2, 112, 'for 2 minutes (00:00:02 to 00:01:52 UTC)'],
  [38, 233, 'for 3 minutes (00:00 to 00:03 UTC)'],
])('gives a period from %i s to %i s a length that agrees with its times', (from, to, text) => {
  expect(periodText(1_000 * from, 1_000 * to, { nowMs: 0, medium: 'stored' })).toBe(text);
});
