// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import {
  mayRiskNode,
  nodeAtRisk,
} from '../../../../../../src/control/healing/execute/shared/node-at-risk.ts';
import { hostAccessOf } from '../../../../../../src/kubernetes/objects/host-access.ts';
import { workload as deployment } from '../../../safety/valid-input.ts';

const ports = (hostPort?: number) => [{ ports: [{ containerPort: 80, hostPort }] }];

it.each([
  [{ hostNetwork: true }, true, true],
  [{ containers: ports(80) }, false, true],
  [{ initContainers: ports(80) }, false, true],
  [{ priorityClassName: 'system-node-critical' }, false, true],
  [{ priorityClassName: 'system-cluster-critical' }, false, true],
  [{ priorityClassName: 'high', containers: [...ports(), ...ports(0)] }, false, false],
])('a DaemonSet with %j asks with Allow: %s, and by default: %s', (spec, ...expected) => {
  const cached = hostAccessOf({ spec: { template: { spec } } });
  const workload = { ...deployment, ref: { ...deployment.ref, kind: 'DaemonSet' } };
  const steps = [{ criticalDaemonSets: 'Allow' }, {}];
  const asks = (of: typeof deployment) =>
    steps.map(
      (policyParams) => nodeAtRisk({ workload: of, rawTarget: { spec }, policyParams }) !== null,
    );
  expect(asks(workload)).toEqual(expected);
  expect(steps.map((step) => mayRiskNode({ ...workload, ...hostAccessOf(cached) }, step))).toEqual(
    expected,
  );
  expect(asks(deployment)).toEqual([false, false]);
});
