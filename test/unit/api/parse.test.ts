// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseHealingPolicy, problemText } from '../../../src/api/parse.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { badPolicies, fullPolicy, goodPolicies, smallPolicy } from '../../fixtures/api/policies.ts';

const read = (raw: unknown) => parseHealingPolicy(raw, healingPolicySpecSchema);

/** What zod says, as sentences; empty: accepted. */
const objections = (raw: unknown): readonly string[] => {
  const parsed = read(raw);
  return parsed.kind === 'ok' ? [] : parsed.problems.map(problemText);
};

describe('parseHealingPolicy', () => {
  it('fills in every default', () => {
    const parsed = read(smallPolicy);
    expect(parsed).toMatchObject({ kind: 'ok', value: { spec: fullPolicy.spec } });
  });

  it('fills in no parameter of a trigger, in either form', () => {
    const triggers = [
      { name: 'leak', detector: { type: 'MemoryLeak' } },
      { name: 'short', memoryLeak: {} },
    ];
    const parsed = read({ ...smallPolicy, spec: { ...smallPolicy.spec, triggers } });
    expect(parsed.kind === 'ok' && parsed.value.spec.triggers).toEqual(triggers);
  });

  it('refuses a field that does not exist, and says which do', () => {
    const having = (spec: object) => ({ ...smallPolicy, spec: { ...smallPolicy.spec, ...spec } });
    expect(objections(having({ frobnicate: true }))).toEqual([
      '`spec.frobnicate` is not a known field: expected one of mode, suspend, pauseRequests, priority, additive, targets, triggers, actions, approval, windows, safety, verify, history',
    ]);
    expect(objections(having({ triggers: [{ name: 'leak', memoryLaek: {} }] }))).toEqual([
      '`spec.triggers[0].memoryLaek` is not a known field: expected one of name, alert, backlog, crashLoop, deadlock, errorRate, latency, livelock, logText, memoryLeak, newLogPattern, race, requestRate, rolloutRegression, slowQuery, staleRead, volumeFilling, quorumLoss, networkPartition, replicationFailure, invariantViolated, unavailable, detector',
      '`spec.triggers[0]` must have exactly one detector: `alert`, `backlog`, `crashLoop`, `deadlock`, `errorRate`, `latency`, `livelock`, `logText`, `memoryLeak`, `newLogPattern`, `race`, `requestRate`, `rolloutRegression`, `slowQuery`, `staleRead`, `volumeFilling`, `quorumLoss`, `networkPartition`, `replicationFailure`, `invariantViolated`, `unavailable` or `detector`; without settings write `memoryLeak: {}`',
    ]);
  });

  it.each([
    ['`logText', { triggers: [{ name: 'a', newLogPattern: { match: 'broken pipe' } }] }],
    ['`runbook`', { actions: [{ name: 'a', addReplicas: { maxReplicas: 4, keep: true } }] }],
    ['a DaemonSet that', { targets: [{ name: 'a', kind: 'Node', selector: {} }] }],
    [
      'a DaemonSet that',
      { targets: [{ name: 'a', apiVersion: 'v1', kind: 'Node', resourceName: 'a' }] },
    ],
    [
      '`runbook`',
      { targets: [{ name: 'a', kind: 'StatefulSet', selector: {}, quorum: { system: 'kafka' } }] },
    ],
  ])('names %s as the alternative to %j', (alternative, spec) => {
    const [first] = objections({ ...smallPolicy, spec: { ...smallPolicy.spec, ...spec } });
    expect(first).toContain(alternative);
  });

  it('leaves empty what only the API server knows', () => {
    const parsed = read(smallPolicy);
    expect(parsed).toMatchObject({
      value: { metadata: { name: 'leaks', namespace: 'default', uid: '', generation: 0 } },
    });
  });

  it('keeps a status that can be read, and leaves out one that cannot', () => {
    const withStatus = (status: unknown) => read({ ...fullPolicy, status });
    expect(withStatus({ effectiveMode: 'Auto' })).toMatchObject({
      value: { status: { effectiveMode: 'Auto' } },
    });
    const broken = withStatus({ effectiveMode: 'Sometimes' });
    expect(broken.kind === 'ok' && broken.value.status).toBeUndefined();
  });

  it.each(goodPolicies)('accepts $name', ({ policy }) => {
    expect(objections(policy)).toEqual([]);
  });

  it.each(badPolicies)('refuses $name', ({ policy, problem }) => {
    expect(objections(policy)).toContain(problem);
  });

  it.each([
    ['nothing', undefined, '`the object` is required'],
    ['a text', 'kind: HealingPolicy', 'must be of type object'],
    ['another kind', { ...smallPolicy, kind: 'Incident' }, 'must be one of HealingPolicy'],
    ['another version', { ...smallPolicy, apiVersion: 'homeostat.dev/v1' }, 'v1alpha1'],
    ['no name', { ...smallPolicy, metadata: {} }, '`metadata.name` is required'],
    ['no spec', { ...smallPolicy, spec: undefined }, '`spec` is required'],
  ])('refuses %s', (_, raw, problem) => {
    expect(objections(raw).join('\n')).toContain(problem);
  });

  it('never throws, whatever comes in', async () => {
    const field = fc.constantFrom(...Object.keys(fullPolicy.spec));
    await fc.assert(
      fc.property(fc.anything(), field, fc.anything(), (raw, name, value) => {
        read(raw);
        read({ ...smallPolicy, spec: { ...smallPolicy.spec, [name]: value } });
      }),
    );
  });
});
