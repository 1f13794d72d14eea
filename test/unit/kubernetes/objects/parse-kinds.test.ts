// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { detectorOf } from '../../../../src/api/healing-policy.ts';
import { parseHealingPolicy } from '../../../../src/kubernetes/objects/parse-kinds.ts';
import { smallPolicy } from '../../../fixtures/api/policies.ts';

const stored = (type: string) => ({
  ...smallPolicy,
  metadata: { name: 'p', namespace: 'shop', uid: 'u', resourceVersion: '1', generation: 1 },
  spec: { ...smallPolicy.spec, triggers: [{ name: 't', detector: { type, params: {} } }] },
});

describe('parseHealingPolicy', () => {
  it('reads a policy whose detector this process does not have: the bound trigger reports it', () => {
    const policy = parseHealingPolicy(stored('FromAnotherVersion'));
    expect(policy?.spec.triggers.map(detectorOf)).toEqual([
      { type: 'FromAnotherVersion', params: {} },
    ]);
  });

  it.each([
    ['a detector of another version', { slowQuery: { above: '1s' } }, 'SlowQuery'],
    // Whoever wrote it knows what the second field changes; nobody here does.
    ['a setting of another version', { memoryLeak: {}, unless: 'x' }, 'MemoryLeak and unless'],
    ['a detector that was pruned', {}, ''],
  ])('gives a trigger with %s a detector that nobody has', (_, trigger, type) => {
    const raw = stored('MemoryLeak');
    const spec = { ...raw.spec, triggers: [{ name: 't', ...trigger }] };
    const policy = parseHealingPolicy({ ...raw, spec });
    expect(policy?.spec.triggers.map((each) => detectorOf(each).type)).toEqual([type]);
  });

  it('fills in the defaults', () => {
    expect(parseHealingPolicy(stored('MemoryLeak'))?.spec.mode).toBe('DryRun');
  });

  it.each([
    ['a spec that does not hold together', { ...stored('MemoryLeak'), spec: { mode: 'Always' } }],
    ['an object without a uid', { ...stored('MemoryLeak'), metadata: { name: 'p' } }],
  ])('gives null for %s', (_, raw) => {
    expect(parseHealingPolicy(raw)).toBeNull();
  });
});
