// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { FaultFacts } from '../../../../../../src/base/domain/diagnosis/changes/facts.ts';
import { verdictsOn } from '../../../../../../src/base/domain/diagnosis/changes/verdict.ts';
import { conclusionOf } from '../../../../../../src/control/healing/diagnose/changes/conclusion.ts';
import type { Observed } from '../../../../../../src/control/healing/diagnose/changes/fault.ts';

const WEB = { namespace: 'shop', name: 'web' };
const EDIT = {
  kind: 'ConfigMap',
  object: { kind: 'ConfigMap', ...WEB },
  operation: 'Updated',
  fields: [],
  manager: '',
  atMs: 0,
  effectiveMs: 0,
  lagMs: 0,
} as const;

it.each<[Partial<FaultFacts>, { loadedMs?: number }, boolean]>([
  [{}, {}, true],
  [{ hasLostPod: true }, {}, false],
  [{ hasLostPod: true }, { loadedMs: 55_000 }, true],
  [{ isOutOfMemory: true }, { loadedMs: 5_000 }, false],
])('confirms the edit before a fault with %j and %j: %s', (more, loaded, isConfirmed) => {
  const fault: FaultFacts = {
    onsetMs: 60_000,
    untilMs: 65_000,
    kind: 'Configuration',
    isConfirmed: true,
    ...more,
  };
  const workload = { kind: 'Deployment', ...WEB };
  const weighed = verdictsOn(
    [{ role: 'cause' as const, workload, change: { ...EDIT, ...loaded } }],
    fault,
  );
  const { cause, doubt } = conclusionOf({
    observed: {} as Observed,
    fault,
    weighed,
    suspects: weighed,
    secrets: undefined,
  });
  expect([cause?.kind, doubt === undefined]).toEqual(['Configuration', isConfirmed]);
});

it.each([
  [{ isUnexplained: true }, 'Likely'],
  [{}, 'Unproven'],
] as const)('weighs the edit of a backend when responses stop with %j', (more, verdict) => {
  const fault: FaultFacts = {
    onsetMs: 20_000,
    untilMs: 80_000,
    kind: 'Unavailable',
    outage: { reason: 'ResponsesStopped', ...more },
  };
  const edit = { role: 'other', isLinked: true, servingMs: 10_000, change: EDIT } as const;
  expect(verdictsOn([edit], fault)).toMatchObject([{ verdict }]);
});
