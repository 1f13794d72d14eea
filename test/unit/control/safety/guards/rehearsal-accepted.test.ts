// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import { rehearsalAccepted } from '../../../../../src/control/safety/guards/rehearsal-accepted.ts';
import { having, valid } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

describe('rehearsalAccepted', () => {
  itJudges(
    rehearsalAccepted,
    ['dryRun'],
    [
      {
        when: 'the rehearsal has not been asked for',
        input: { ...valid, dryRun: null },
        says: ['Unknown', 'dry run'],
      },
      {
        when: 'a disruption budget stands against it',
        input: having({ dryRun: { kind: 'pdbBlocked', message: 'needs 2', retryAfterMs: 0 } }),
        says: ['PDBBlocked', 'needs 2'],
      },
      {
        when: 'the ServiceAccount may not',
        input: having({ dryRun: { kind: 'denied', message: 'cannot create pods/eviction' } }),
        says: ['RBACDenied', 'cannot create pods/eviction'],
      },
      {
        when: 'a webhook forbids it',
        input: having({ dryRun: { kind: 'notAdmitted', message: 'webhook "w" denied' } }),
        says: ['DryRunRefused', 'exception for the operator', 'webhook "w" denied'],
      },
      {
        when: 'admission finds a resize larger than the node',
        input: having({
          dryRun: { kind: 'notAdmitted', message: "node didn't have enough allocatable resources" },
        }),
        says: ['NotResizable', 'Infeasible'],
      },
      ...[
        'pods with pod-level resources cannot be resized',
        'resize of pods with pod-level resources is forbidden',
      ].map((message) => ({
        when: `it says "${message}"`,
        input: having({ dryRun: { kind: 'refused', status: 422, message } }),
        says: ['NotResizable', '1.36'] as const,
      })),
      {
        when: 'the pod is another one',
        input: having({ dryRun: { kind: 'targetChanged', message: 'uid differs' } }),
        says: ['TargetChanged', 'uid differs'],
      },
      {
        when: 'the server refuses it for another reason',
        input: having({ dryRun: { kind: 'refused', status: 500, message: 'two budgets' } }),
        says: ['DryRunRefused', '500', 'two budgets'],
      },
    ],
  );
});
