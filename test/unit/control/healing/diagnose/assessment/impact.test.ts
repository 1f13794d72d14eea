// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { Evidence } from '../../../../../../src/base/domain/evidence/evidence.ts';
import { worstImpact } from '../../../../../../src/control/healing/diagnose/assessment/impact.ts';

const symptom = (name: string, classification: string, measures: object) =>
  ({
    subject: { workload: { name } },
    summary: classification,
    classification,
    measures,
    newestSampleMs: 0,
  }) as Evidence;
const fails = (name: string, errorShare: number) => symptom(name, 'errors', { errorShare });
const slow = (name: string, latencyMs: number) =>
  symptom(name, 'slow', { latencyMs, slowShare: 1 });

const CHAIN = [
  { name: 'cart', through: 'db', suffers: '' },
  { name: 'api', through: 'db', suffers: '' },
  { name: 'web', through: 'cart', suffers: '' },
];

it.each([
  ['failures before a delay', [slow('web', 900), fails('web', 0.3)], 'web', 300],
  ['a hang before a few failures', [slow('web', 60_000), fails('web', 0.03)], 'web', 500],
  ['what reaches users', [fails('db', 1), fails('web', 0.2)], 'web', 200],
  ['the worst entry point, not the furthest', [fails('api', 0.9), slow('web', 300)], 'api', 900],
  ['the peak', [fails('web', 0.8), fails('web', 0.1)], 'web', 800],
])('is %s, in whichever order they come', (_, symptoms, workload, severity) => {
  for (const [first, second] of [symptoms, symptoms.toReversed()]) {
    const before = worstImpact([first!], CHAIN, undefined);
    expect(worstImpact([second!], CHAIN, before)).toMatchObject({ workload, severity });
  }
});

it('stays while the values only vary, and is unset without harm to requests', () => {
  const before = worstImpact([fails('web', 0.5)], CHAIN, undefined);
  expect(worstImpact([fails('web', 0.53)], CHAIN, before)).toBe(before);
  expect(
    worstImpact([symptom('web', 'surge', { perSecond: 9 })], CHAIN, undefined),
  ).toBeUndefined();
});
