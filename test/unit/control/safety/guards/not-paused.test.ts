// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import { notPaused } from '../../../../../src/control/safety/guards/not-paused.ts';
import { having, policy, simulated, valid } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

const annotated = (annotations: Record<string, string>) =>
  having({ namespace: { name: 'shop', labels: {}, annotations } });
const moded = (mode: string) => having({ policy: policy({ mode }) });
const asking = { ...valid, plan: { ...valid.plan, needsApproval: true } };
const { metadata, spec } = policy();

describe('notPaused', () => {
  itJudges(
    notPaused,
    ['policy', 'namespace', 'operatorAnnotations'],
    [
      {
        when: 'the policy is suspended',
        input: having({ policy: policy({ suspend: true }) }),
        says: ['Paused', 'spec.suspend', 'shop/leaks'],
      },
      {
        when: 'somebody asked for a pause',
        input: having({ policy: policy({ pauseRequests: ['release-42', 'ops'] }) }),
        says: ['Paused', 'spec.pauseRequests', 'release-42', 'ops'],
      },
      {
        when: 'the namespace is frozen',
        input: annotated({ 'homeostat.dev/freeze': 'true' }),
        says: ['Paused', 'homeostat.dev/freeze', 'namespace shop'],
      },
      {
        when: 'all actions are frozen, and says whose words these are',
        input: having({
          operatorAnnotations: { 'homeostat.dev/freeze': 'alice: "sale",\nask me' },
        }),
        says: [
          'Paused',
          "all actions are frozen by the annotation `homeostat.dev/freeze` of the operator's namespace homeostat-system",
          JSON.stringify('alice: "sale",\nask me'),
        ],
      },
      {
        when: 'nobody holds everything any more',
        input: having({ operatorAnnotations: { 'homeostat.dev/freeze': 'false' } }),
        says: 'Pass',
      },
      {
        when: 'the namespace is frozen by an empty annotation',
        input: annotated({ 'homeostat.dev/freeze': '' }),
        says: ['Paused'],
      },
      {
        when: 'the annotation says that nothing is frozen',
        input: annotated({ 'homeostat.dev/freeze': 'false' }),
        says: 'Pass',
      },
      {
        when: 'the policy is being deleted',
        input: having({
          policy: { metadata: { ...metadata, deletionTimestamp: '2026-06-01T12:00:00Z' }, spec },
        }),
        says: ['Paused', 'is being deleted'],
      },
      {
        when: 'another policy of the same name stands in its place',
        input: having({ policy: { metadata: { ...metadata, uid: 'policy-2' }, spec } }),
        says: ['Paused', 'created again'],
      },
      {
        when: 'the mode of a live plan was lowered to DryRun',
        input: moded('DryRun'),
        says: ['Paused', 'DryRun', 'Auto'],
      },
      {
        when: 'a person must be asked now about a live plan',
        input: moded('Approve'),
        says: ['Paused', 'Approve', 'Auto'],
      },
      {
        when: 'nobody need be asked any more about a plan that waits for a person',
        input: having({}, asking),
        says: ['Paused', 'Approve', 'Auto'],
      },
      {
        when: 'a person is asked in mode Approve',
        input: having({ policy: policy({ mode: 'Approve' }) }, asking),
        says: 'Pass',
      },
      {
        when: 'the mode of a live plan was lowered to Observe',
        input: moded('Observe'),
        says: ['Paused', 'Observe'],
      },
      {
        when: 'a simulated plan meets mode DryRun',
        input: simulated(moded('DryRun')),
        says: 'Pass',
      },
      { when: 'a simulated plan meets mode Auto', input: simulated(), says: 'Pass' },
      {
        when: 'a simulated plan meets mode Observe',
        input: simulated(moded('Observe')),
        says: ['Paused', 'Observe'],
      },
      {
        when: 'the operator was capped since',
        input: { ...valid, operatorMaxMode: 'DryRun' },
        says: ['Paused', 'DryRun'],
      },
      {
        when: 'the namespace was capped since',
        input: annotated({ 'homeostat.dev/max-mode': 'DryRun' }),
        says: ['Paused', 'DryRun'],
      },
    ],
  );
});
