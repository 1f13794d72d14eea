// SPDX-License-Identifier: Apache-2.0
import { beforeEach, describe, expect, it } from 'vitest';
import type { ApiRequest } from '../../../../src/base/domain/cluster/cluster.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { HealingController } from '../../../../src/control/healing/controller.ts';
import { EvidenceStore } from '../../../../src/control/healing/detect/evidence-store.ts';
import { Opener } from '../../../../src/control/healing/diagnose/grouping/opener.ts';
import { ActionRunner } from '../../../../src/control/healing/execute/action-runner.ts';
import { Refusals } from '../../../../src/control/healing/plan/refusals.ts';
import type { WatchedPolicy } from '../../../../src/kubernetes/cache/targets.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import type { LoopPorts } from '../../../../src/operator/manager/ports.ts';

const evidence = (trigger: string, restartCount: number, detector = 'MemoryLeak') =>
  ({
    detector,
    trigger: { policyUid: 'p', trigger },
    subject: {
      pod: { namespace: 'shop', name: 'web-1', uid: 'pod-1' },
      container: 'app',
      workload: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'w' },
    },
    firing: true,
    measures: { restartCount },
  }) as unknown as Evidence;

/** The API server says that the container has restarted once. */
const watched = {
  policy: {
    metadata: { uid: 'p', name: 'web-leaks', namespace: 'shop', generation: 1 },
    spec: { mode: 'Auto', actions: [], triggers: [{ name: 'leak', memoryLeak: {} }] },
  },
  targets: {
    pods: [
      {
        workload: { desiredReplicas: 1 },
        pod: { facts: { uid: 'pod-1', containers: [{ name: 'app', restartCount: 1 }] } },
      },
    ],
  },
} as unknown as WatchedPolicy;

describe('Healing', () => {
  let made: ApiRequest[];
  let evidenceStore: EvidenceStore;
  let healing: HealingController;
  beforeEach(() => {
    made = [];
    const ports = {
      clock: new VirtualClock(),
      state: {
        pod: () => undefined,
        incidents: () => [],
        actions: () => [],
        namespaceAnnotations: () => ({}),
      },
      cluster: {
        send: async (request: ApiRequest) => {
          made.push(request);
          return { kind: 'ok', status: 201, body: {} };
        },
      },
      remedies: [],
    } as unknown as LoopPorts;
    evidenceStore = new EvidenceStore();
    healing = new HealingController(
      ports,
      {
        operatorNamespace: 'homeostat-system',
        operatorMaxMode: 'Auto',
        resourceMetricsIntervalMs: 10_000,
      },
      {
        evidenceStore,
        refusals: new Refusals(),
        opener: new Opener(ports),
        runner: new ActionRunner(ports),
      },
    );
  });
  const incidents = async (...found: readonly Evidence[]): Promise<number> => {
    evidenceStore.add(found);
    await healing.round([watched], new AbortController().signal);
    return made.length;
  };

  it('opens an incident about the life that the evidence speaks of', async () => {
    expect(await incidents(evidence('leak', 1))).toBe(1);
  });

  it('opens none about the next life of a container whose last one leaked', async () => {
    expect(await incidents(evidence('leak', 0))).toBe(0);
  });

  it('opens none for a trigger that the policy no longer has, or that became another', async () => {
    expect(await incidents(evidence('removed', 1), evidence('leak', 1, 'Another'))).toBe(0);
  });
});

describe('EvidenceStore', () => {
  it('forgets the rows of a trigger that is gone', () => {
    const evidenceStore = new EvidenceStore();
    evidenceStore.add([evidence('leak', 1), evidence('removed', 1)]);
    const key = 'pod-1/app';
    const subjects = new Set([key]);
    evidenceStore.retain(new Map([['p', { subjects, triggers: new Set(['leak']) }]]));
    expect(evidenceStore.of('p').map(({ trigger }) => trigger.trigger)).toEqual(['leak']);
    evidenceStore.retain(
      new Map([['p', { subjects: new Set<string>(), triggers: new Set(['leak']) }]]),
    );
    expect(evidenceStore.of('p')).toEqual([]);
  });
});
