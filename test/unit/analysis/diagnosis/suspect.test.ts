// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { disturbancesOf } from '../../../../src/analysis/diagnosis/disturbances.ts';
import type { Finding } from '../../../../src/analysis/diagnosis/finding.ts';
import type { Rise } from '../../../../src/analysis/diagnosis/rises.ts';
import { cart, rose, seen } from './situations.ts';

const suspectWith = (findings: readonly Finding[], rises: readonly Rise[] = []) =>
  disturbancesOf({
    nowMs: 300_000,
    findings: [seen(cart, 'slow', { isFiring: true }), ...findings],
    rises,
    calls: new Map(),
    aliveMs: new Map(),
    changes: new Map(),
  })[0]?.suspects[0];

it.each<[string, string, Finding[], Rise[]]>([
  ['Memory', 'grew with it', [seen(cart, 'memory')], []],
  ['Cpu', 'rose, but not enough for a finding', [], [rose(cart, 'memory', 3)]],
  ['Cpu', 'grew a little', [], [rose(cart, 'memory', 1.3)]],
  ['Cpu', 'grew minutes later', [seen(cart, 'memory', { onsetMs: 150_000 })], []],
])('a busy CPU is %s if the memory %s', (kind, _, findings, rises) => {
  for (const family of ['cpu', 'throttled'] as const)
    expect(suspectWith([seen(cart, family), ...findings], rises)?.kind).toBe(kind);
});

it('only what Kubernetes reports is a fact', () => {
  const families = ['crash', 'unavailable', 'selfTime'] as const;
  expect(families.map((each) => suspectWith([seen(cart, each)])?.isFact)).toEqual([
    true,
    true,
    undefined,
  ]);
});
