// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { countedTotal } from '../../../../src/kubernetes/objects/pod-total.ts';

const requesting = (memory: number) => ({ resources: { requests: { memory: String(memory) } } });
const totalOf = (pod: object): number => countedTotal(pod, ['requests', 'memory']);
const sum = (amounts: readonly number[]): number => amounts.reduce((a, b) => a + b, 0);

describe('countedTotal', () => {
  it('is the overhead and the most that runs at any time', () => {
    const amount = fc.nat(1_000);
    const inits = fc.array(fc.record({ memory: amount, stays: fc.boolean() }));
    const property = fc.property(inits, fc.array(amount), amount, (first, apps, overhead) => {
      const runningAt = (step: number) =>
        first.flatMap(({ memory, stays }, at) =>
          at === step || (stays && at < step) ? memory : [],
        );
      const steps = [...first.keys()].map(runningAt);
      const most = Math.max(...[...steps, [...runningAt(first.length), ...apps]].map(sum));
      const spec = {
        overhead: { memory: String(overhead) },
        containers: apps.map(requesting),
        initContainers: first.map(({ memory, stays }) => ({
          ...requesting(memory),
          ...(stays && { restartPolicy: 'Always' }),
        })),
      };
      expect(totalOf({ spec })).toBe(most + overhead);
    });
    return fc.assert(property, { seed: 1 });
  });

  it.each([
    ['the spec while a rise is deferred', 300, 100, 100, 'Deferred', 300],
    ['the status while a rise is infeasible', 300, 100, 100, 'Infeasible', 100],
    ['the status until a decrease is applied', 100, 100, 300, 'Error', 300],
    ['what the kubelet has allocated between two resizes', 100, 300, 200, '', 300],
  ])('counts %s', (...[, wanted, allocated, actual, reason, expected]) => {
    const conditions = [{ type: 'PodResizePending', reason }];
    const own = { ...requesting(actual), allocatedResources: { memory: String(allocated) } };
    const ofContainer = {
      spec: { containers: [{ name: 'app', ...requesting(wanted) }] },
      status: { conditions, containerStatuses: [{ name: 'app', ...own }] },
    };
    const ofPod = {
      spec: { ...requesting(wanted), containers: [requesting(50)] },
      status: { conditions, ...own },
    };
    expect([ofContainer, ofPod].map(totalOf)).toEqual([expected, expected]);
  });
});
