// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { FailingPod } from '../../../../src/analysis/symptoms/error-rate/failing-pod.ts';

it.each([
  ['one pod of three that fails', [0, 1, 0.02], 5, '1'],
  ['a pod that serves some requests', [0, 0.8], 5, undefined],
  ['a second pod with errors', [0, 1, 0.3], 5, undefined],
  ['equal shares, as from a proxy that names no pod', [0.5, 0.5], 5, undefined],
  ['the only pod', [1], 5, undefined],
  ['few requests', [0, 1], 0.5, undefined],
])('finds the pod that fails alone: %s', (_, shares, calls, uid) => {
  const failing = new FailingPod();
  const pods = new Map(
    shares.map((share, at) => [`${at}`, { calls, errors: share * calls, totalMs: 0 }]),
  );
  for (let slice = 0; slice < 20; slice += 1) failing.add({ pods });
  expect(failing.uid).toBe(uid);
});
