// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { compile, evaluate } from '../../../../src/control/expression/expression.ts';
import {
  type KubernetesKind,
  kubernetesKind,
} from '../../../../src/control/expression/kubernetes-kinds.ts';

const judged = (kind: KubernetesKind, text: string, object: unknown) => {
  const { program, faults } = compile(text, {
    object: kubernetesKind(kind),
    now: { kind: 'timestamp' },
  });
  if (program === undefined) return faults[0]?.message;
  const verdict = evaluate(program, { object, now: new Date('2026-01-01T12:00:00Z') });
  return verdict.kind === 'fault' ? verdict.message : verdict.kind;
};

/** Invariants that people write, with an object for which each is true. */
const INVARIANTS: readonly (readonly [KubernetesKind, string, object])[] = [
  [
    'Deployment',
    'object.status.readyReplicas * 2 > object.spec.replicas',
    { spec: { replicas: 3 }, status: { readyReplicas: 2 } },
  ],
  [
    'StatefulSet',
    'object.spec.replicas % 2 == 1 && object.status.currentRevision == object.status.updateRevision',
    { spec: { replicas: 3 }, status: { currentRevision: 'a', updateRevision: 'a' } },
  ],
  [
    'DaemonSet',
    'object.status.numberReady == object.status.desiredNumberScheduled',
    { status: { numberReady: 2, desiredNumberScheduled: 2 } },
  ],
  ['ReplicaSet', 'object.status.availableReplicas >= 1', { status: { availableReplicas: 1 } }],
  [
    'Pod',
    "object.spec.containers.all(c, quantity(c.resources.limits.memory) <= quantity('1Gi')) && object.status.containerStatuses.all(c, c.restartCount < 5)",
    {
      spec: { containers: [{ name: 'web', resources: { limits: { memory: '512Mi' } } }] },
      status: { containerStatuses: [{ restartCount: 4 }] },
    },
  ],
  [
    'Node',
    "object.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True') && now - object.metadata.creationTimestamp > duration('1h')",
    {
      metadata: { creationTimestamp: '2026-01-01T08:00:00Z' },
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    },
  ],
  [
    'Service',
    'object.spec.ports.exists(p, p.port == 443 && p.targetPort == 8443)',
    { spec: { ports: [{ port: 443, targetPort: 8443 }] } },
  ],
  [
    'PodDisruptionBudget',
    "object.status.disruptionsAllowed > 0 && object.spec.minAvailable == '50%'",
    { spec: { minAvailable: '50%' }, status: { disruptionsAllowed: 1 } },
  ],
  [
    'HorizontalPodAutoscaler',
    'object.status.currentReplicas < object.spec.maxReplicas',
    { spec: { maxReplicas: 10 }, status: { currentReplicas: 9 } },
  ],
];

describe('kubernetesKind', () => {
  it.each(INVARIANTS)('knows the fields of a %s', (kind, text, object) => {
    expect(judged(kind, text, object)).toBe('true');
  });

  it('reads what the API server leaves out when it is 0, false or empty', () => {
    const paused = 'object.status.readyReplicas == 0 && !object.spec.paused';
    expect(judged('Deployment', paused, { spec: {}, status: {} })).toBe('true');
    expect(judged('Node', '!object.spec.unschedulable', { spec: {} })).toBe('true');
    const lists =
      "object.spec.tolerations.all(t, t.key == 'a') && !('a' in object.metadata.labels)";
    expect(judged('Pod', lists, { metadata: {}, spec: {} })).toBe('true');
    expect(judged('Pod', 'has(object.metadata.labels)', { metadata: {} })).toBe('false');
  });

  it('takes nothing else for 0', () => {
    expect(judged('Pod', 'object.spec.priority < 5', { spec: {} })).toBe(
      '`object.spec.priority` is not set: check `has(object.spec.priority)` first',
    );
  });

  it('names the nearest field for a typo, and leaves a way to newer fields', () => {
    expect(judged('Deployment', 'object.status.readyReplica > 1', {})).toBe(
      'DeploymentStatus has no field `readyReplica`: did you mean `readyReplicas`?',
    );
    const object = { spec: { newField: { a: [1] } } };
    expect(judged('Pod', "object.spec['newField'].a[0] == 1", object)).toBe('true');
  });

  it('knows which texts are amounts', () => {
    expect(judged('Node', "object.status.allocatable.memory > '1Gi'", {})).toContain('quantity');
    expect(judged('Pod', "object.spec.nodeName > 'a'", { spec: { nodeName: 'b' } })).toBe('true');
  });
});
