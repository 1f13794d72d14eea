// SPDX-License-Identifier: Apache-2.0
// Each check of the demo fails when what it claims did not happen.
import { describe, expect, it } from 'vitest';
import { type ReleaseFacts, releaseChecks } from '../../../demo/bad-release.ts';
import type { Check } from '../../../demo/check.ts';
import type { ObservedAction } from '../../../demo/observed.ts';
import { type LeakFacts, leakChecks, roomChecks } from '../../../demo/scenarios/leak/checks.ts';
import { surgeChecks } from '../../../demo/scenarios/surge.ts';
import type { IncidentDiagnosis } from '../../../src/api/incident-diagnosis.ts';
import type { AuditEvent } from '../../rig/control-plane/audit.ts';

const TIME = '2026-03-01T12:00:03.100000Z';

/** A write of the operator. @param path `resource/name` or `resource/name/subresource` */
const write = (path: string, query = '', code = 201): AuditEvent => {
  const [resource = '', name = '', subresource = ''] = path.split('/');
  return {
    auditID: '1',
    stage: 'ResponseComplete',
    verb: 'create',
    requestURI: `/api/v1/namespaces/shop/${path}${query}`,
    user: { username: 'system:serviceaccount:homeostat-system:homeostat' },
    objectRef: { namespace: 'shop', resource, subresource, name },
    responseStatus: { code },
    requestReceivedTimestamp: TIME,
    stageTimestamp: TIME,
  };
};
const eviction = (name: string, query = '', code = 201) =>
  write(`pods/${name}/eviction`, query, code);

const action = (target: string, status: ObservedAction['status'] = {}): ObservedAction => ({
  spec: {
    policyRef: { name: 'policy' },
    workload: { name: 'web' },
    target: { name: target },
    action: {},
    cause: { observedAt: '2026-03-01T11:59:59Z', measures: {} },
  },
  status: {
    phase: 'Succeeded',
    steps: [
      { seq: 0, sentAt: '2026-03-01T12:00:00.500Z', httpStatus: 200 },
      { seq: 1, sentAt: '2026-03-01T12:00:03.000Z', httpStatus: 201 },
    ],
    replacement: { name: 'web-b', readyAt: '2026-03-01T12:00:02.000Z' },
    ...status,
  },
});

const failed = (checks: readonly Check[]): readonly string[] =>
  checks.flatMap(({ claim, hasPassed }) => (hasPassed ? [] : [claim]));

describe('the checks of the leak', () => {
  const FACTS: LeakFacts = {
    leaks: 1,
    actions: [action('web-a')],
    killed: [],
    eventReasons: [],
    requests: { answered: 1500, failures: [] },
    audit: [eviction('web-a', '?dryRun=All'), eviction('web-a', '', 429), eviction('web-a')],
    policy: { status: { conditions: [{ type: 'RBACSatisfied', status: 'True' }] } },
  };
  const failedWith = (facts: Partial<LeakFacts>) => failed(leakChecks({ ...FACTS, ...facts }));
  const withStatus = (status: ObservedAction['status']) => ({ actions: [action('web-a', status)] });

  it('pass when all went well', () => {
    expect(failedWith({})).toEqual([]);
  });

  it.each<[string, Partial<LeakFacts>, RegExp]>([
    ['a second eviction', { audit: [eviction('web-a'), eviction('web-b')] }, /evicted/],
    ['only a dry run', { audit: [eviction('web-a', '?dryRun=All')] }, /evicted/],
    ['a lost request', { requests: { answered: 9, failures: ['reset'] } }, /request/],
    ['no request at all', { requests: { answered: 0, failures: [] } }, /request/],
    ['a killed container', { killed: ['web-a'] }, /container/],
    ['a restart that did not help', withStatus({ phase: 'Failed' }), /verified/],
    [
      'a replacement that came later',
      withStatus({ replacement: { name: 'b', readyAt: '2026-03-01T12:00:04.000Z' } }),
      /replacement/,
    ],
    [
      'an eviction without a replacement',
      withStatus({ steps: [{ seq: 0, sentAt: '2026-03-01T12:00:01.000Z', httpStatus: 201 }] }),
      /replacement/,
    ],
    ['missing permissions', { policy: {} }, /permissions/],
  ])('fail with %s', (_, facts, claim) => {
    expect(failedWith(facts)).toEqual([expect.stringMatching(claim)]);
  });

  it('want a higher limit, and a pod that needed it', () => {
    const failedAt = (usedBytes: number, limitBytes: number) =>
      failed(roomChecks(256, { usedBytes, limitBytes }));
    expect(failedAt(270, 512)).toEqual([]);
    expect(failedAt(250, 512)).toEqual([expect.stringMatching(/proof/)]);
    expect(failedAt(250, 256)).toHaveLength(2);
    expect(failed(roomChecks(256, undefined))).toHaveLength(2);
  });

  it('want two evictions and an Event for two leaks', () => {
    const twice = {
      leaks: 2,
      actions: [action('web-a'), action('web-b')],
      audit: [eviction('web-a'), eviction('web-b')],
    };
    const eventReasons = ['Recurring'];
    expect(failedWith({ ...twice, eventReasons })).toEqual([]);
    expect(failedWith(twice)).toEqual([expect.stringMatching(/recurring/)]);
    expect(failedWith({ leaks: 2, eventReasons })).toEqual([expect.stringMatching(/evicted/)]);
  });
});

describe('the checks of a bad release', () => {
  const incident = (
    change: Partial<IncidentDiagnosis> = {},
  ): ReleaseFacts['incidents'][number] => ({
    status: {
      state: 'Resolved',
      openedAt: TIME,
      diagnosis: {
        since: TIME,
        others: [],
        evidence: [],
        symptoms: [],
        advice: '',
        cause: { name: 'checkout', kind: 'Rollout', percent: 99 },
        chain: [{ name: 'frontend', through: 'checkout', suffers: '' }],
        ...change,
      },
    },
  });
  const served: readonly number[] = new Array(50).fill(200);
  const FACTS: ReleaseFacts = {
    incidents: [incident()],
    actions: [action('checkout-a')],
    isTemplateRestored: true,
    answers: [503, ...served],
    audit: [write('deployments/checkout'), write('deployments/orders', '?dryRun=All')],
  };
  const failedWith = (facts: Partial<ReleaseFacts>) =>
    failed(releaseChecks('checkout', ['frontend'], { ...FACTS, ...facts }));
  const causedBy = (name: string, kind: string) => ({
    incidents: [incident({ cause: { name, kind, percent: 99 } })],
  });

  it('pass when all went well', () => {
    expect(failedWith({})).toEqual([]);
  });

  it.each<[string, Partial<ReleaseFacts>, RegExp]>([
    ['two Incidents', { incidents: [incident(), incident()] }, /root cause/],
    ['another service as the cause', causedBy('orders', 'Rollout'), /root cause/],
    ['another kind of cause', causedBy('checkout', 'SlowQuery'), /root cause/],
    ['a guess', { incidents: [incident({ doubt: 'unsure' })] }, /root cause/],
    ['no affected service', { incidents: [incident({ chain: [] })] }, /affected/],
    ['the bad template', { isTemplateRestored: false }, /rolled back/],
    ['an evicted caller', { audit: [...FACTS.audit, eviction('frontend-a')] }, /nothing else/],
    ['a release that did no harm', { answers: served }, /requests/],
    ['requests that still fail', { answers: [...served, 0] }, /requests/],
    ['no action', { actions: [] }, /verified/],
  ])('fail with %s', (_, facts, claim) => {
    expect(failedWith(facts)).toEqual([expect.stringMatching(claim)]);
  });
});

describe('the checks of the surge', () => {
  const answers = (...latencies: readonly (number | null)[]) =>
    latencies.map((latencyMs, second) => ({ atMs: 1000 * second, workMs: 400, latencyMs }));
  const raised = (minReplicas: number, name = 'with-homeostat'): AuditEvent => ({
    ...write(`horizontalpodautoscalers/${name}`),
    responseObject: { spec: { minReplicas } },
  });
  const [plain, helped] = [answers(3000, 3000, 400), answers(3000, 400, 400)];

  it('pass when all went well', () => {
    expect(failed(surgeChecks(plain, helped, [raised(5)]))).toEqual([]);
  });

  it.each([
    ['an unchanged minimum', helped, [raised(1)], /minimum/],
    ['no gain', plain, [raised(5)], /latency/],
    ['refusals in place of slow answers', answers(null, null, 400), [raised(5)], /latency/],
    ['a write to the other HPA', helped, [raised(5), raised(5, 'hpa-only')], /nothing else/],
  ])('fail with %s', (_, own, audit, claim) => {
    expect(failed(surgeChecks(plain, own, audit))).toEqual([expect.stringMatching(claim)]);
  });
});
