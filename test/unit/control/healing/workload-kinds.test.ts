// SPDX-License-Identifier: Apache-2.0
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { manifestsOf, policy, reportOf, statefulSet } from '../../../fixtures/verified-objects.ts';

it('healing asks what a kind of workload can do, and does not compare its name', () => {
  const cwd = join(import.meta.dirname, '../../../../src/control');
  // `Rollout` is also a kind of fault.
  const comparison =
    /[!=]== '(?:Deployment|StatefulSet|DaemonSet)'|(?:ref|workload)\.kind [!=]== 'Rollout'/;
  const files = globSync('{healing,safety,scaling,status,gather}/**/*.ts', { cwd });
  expect(files.length).toBeGreaterThan(100);
  expect(files.filter((file) => comparison.test(readFileSync(join(cwd, file), 'utf8')))).toEqual(
    [],
  );
});

it.each([
  ['Deployment', 0],
  ['DaemonSet', 1],
])('verify lists a policy that also selects a %s as unchecked %i times', (kind, count) => {
  const set = statefulSet({ replicas: 3 });
  const targets = ['StatefulSet', kind].map((each) => ({
    name: each.toLowerCase(),
    kind: each,
    selector: {},
  }));
  expect(
    reportOf(manifestsOf([set, { ...set, kind }, policy(set, { targets })])).unchecked,
  ).toHaveLength(count);
});

it.each([
  ['memoryLeak', 'revert', true],
  ['unavailable', 'revert', false],
  ['unavailable', 'restart', false],
])('verify says that with the trigger %s a %s never runs: %s', (trigger, action, isDead) => {
  const set = statefulSet({ replicas: 3 });
  const own = policy(set, {
    triggers: [{ name: 'a', [trigger]: {} }],
    actions: [{ name: 'b', [action]: {} }],
  });
  expect(reportOf(manifestsOf([set, own])).findings.some(({ rule }) => rule === 'NeverFires')).toBe(
    isDead,
  );
});
