// SPDX-License-Identifier: Apache-2.0
// Who is submitted in a round, and who waits for whom.
import { describe, expect, it } from 'vitest';
import type { Plan } from '../../../../src/base/domain/actions/healing.ts';
import type { BlockReason } from '../../../../src/base/domain/actions/verdict.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { noTracer } from '../../../../src/base/instrumentation/trace.ts';
import { HealingController } from '../../../../src/control/healing/controller.ts';
import { EvidenceStore } from '../../../../src/control/healing/detect/evidence-store.ts';
import { Opener } from '../../../../src/control/healing/diagnose/grouping/opener.ts';
import { ActionRunner } from '../../../../src/control/healing/execute/action-runner.ts';
import type { Submission } from '../../../../src/control/healing/execute/executor-ports.ts';
import { Refusals } from '../../../../src/control/healing/plan/refusals.ts';
import type { WatchedPolicy } from '../../../../src/kubernetes/cache/targets.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import type { LoopPorts } from '../../../../src/operator/manager/ports.ts';
import { silentLog } from '../../../rig/silent-log.ts';

/** A leaking pod as `namespace/policy/workload/pod`; the most urgent of a policy comes first. */
const partsOf = (leak: string) => {
  const [namespace = '', policy = '', workload = '', pod = ''] = leak.split('/');
  return { namespace, policy, workload, pod };
};

const evidenceOf = (leak: string) => {
  const { namespace, policy, workload, pod } = partsOf(leak);
  return {
    detector: 'MemoryLeak',
    trigger: { policyUid: policy, trigger: 'leak' },
    subject: {
      pod: { namespace, name: pod, uid: pod },
      container: 'app',
      workload: {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        namespace,
        name: workload,
        uid: workload,
      },
    },
    firing: true,
    measures: {},
  } as unknown as Evidence;
};

const watchedOf = (leaks: readonly string[]): readonly WatchedPolicy[] =>
  [...Map.groupBy(leaks.map(partsOf), ({ policy }) => policy)].map(([policy, own]) => ({
    policy: {
      metadata: { uid: policy, name: policy, namespace: own[0]?.namespace, generation: 1 },
      spec: {
        mode: 'Auto',
        actions: [{ name: 'restart', restart: {} }],
        triggers: [{ name: 'leak', detector: { type: 'MemoryLeak' } }],
      },
    },
    targets: {
      pods: own.map(({ pod }) => ({
        workload: { desiredReplicas: 1 },
        pod: { facts: { uid: pod, containers: [{ name: 'app', restartCount: 0 }] } },
      })),
    },
  })) as unknown as readonly WatchedPolicy[];

const refused = (reason: BlockReason, againInMs?: number) =>
  ({
    kind: 'refused',
    verdict: { kind: 'Refuse', reason, message: reason, againInMs },
    retryAfterMs: null,
    facts: { nowMs: 0 },
  }) as unknown as Submission;

/** A loop's healing whose plans get these answers; without one a plan is refused for a cooldown. */
const healing = (leaks: readonly string[]) => {
  const clock = new VirtualClock();
  const asked: string[] = [];
  const answers = new Map<string, Submission | Promise<Submission>>();
  const records: object[] = [];
  const ports = {
    clock,
    state: {
      pod: () => undefined,
      incidents: () => [],
      actions: () => [...records],
      namespaceAnnotations: () => ({}),
    },
    cluster: { send: async () => ({ kind: 'ok', status: 201, body: {} }) },
    remedies: [
      {
        id: 'restart',
        propose: ({ diagnoses }: { diagnoses: readonly Plan['diagnosis'][] }) =>
          diagnoses.map((diagnosis) => ({
            incident: diagnosis.incident,
            step: { name: 'restart', action: 'restart' },
            target: diagnosis.subject,
            diagnosis,
          })),
      },
    ],
    execution: {
      submit: async ({ target }: Plan) => {
        asked.push(target.pod.name);
        return answers.get(target.pod.name) ?? refused('Cooldown');
      },
    },
    events: { emit: () => undefined },
    log: silentLog,
    tracer: noTracer,
  } as unknown as LoopPorts;
  const evidenceStore = new EvidenceStore();
  evidenceStore.add(leaks.map(evidenceOf));
  const parts = {
    evidenceStore,
    refusals: new Refusals(),
    opener: new Opener(ports),
    runner: new ActionRunner(ports),
  };
  const options = {
    operatorNamespace: 'homeostat-system',
    operatorMaxMode: 'Auto',
    resourceMetricsIntervalMs: 10_000,
  } as const;
  const subject = new HealingController(ports, options, parts);
  const signal = new AbortController().signal;
  const round = async (): Promise<readonly string[]> => {
    asked.length = 0;
    let isOver = false;
    void subject.round(watchedOf(leaks), signal).then(() => {
      isOver = true;
    });
    expect(await clock.until(() => isOver, 60_000)).toBe(true);
    return [...asked];
  };
  const record = (pod: string, phase: string, createdAt = '2026-01-01T00:00:00Z') =>
    records.push({
      metadata: { creationTimestamp: createdAt },
      spec: {
        cause: {},
        target: { uid: pod, container: 'app' },
        workload: { uid: 'another' },
        action: { restart: {} },
        policyRef: { uid: partsOf(leaks.find((each) => each.endsWith(pod)) ?? '').policy },
      },
      status: { phase },
    });
  return { clock, asked, answers, round, record };
};

describe('a round', () => {
  it.each([
    ['NotCorroborated', ['a1', 'a2', 'b1']],
    ['FactMissing', ['a1', 'a2', 'b1']],
    ['Recurrence', ['a1', 'a2', 'b1']],
    ['MinHealthy', ['a1', 'b1']],
    ['Cooldown', ['a1', 'b1']],
  ] as const)('after %s asks about %j', async (reason, asked) => {
    const { answers, round } = healing(['shop/p/a/a1', 'shop/p/a/a2', 'shop/p/b/b1']);
    answers.set('a1', refused(reason));
    expect(await round()).toEqual(asked);
  });

  it.each([
    ['Verifying', ['a2']],
    ['Settling', []],
    ['Admitted', []],
  ] as const)('beside a pod whose record is %s asks about %j', async (phase, asked) => {
    const { record, round } = healing(['shop/p/a/a1', 'shop/p/a/a2']);
    record('a1', phase);
    expect(await round()).toEqual(asked);
  });

  it('asks about nobody again before it must, and then about the most urgent first', async () => {
    const { clock, answers, round } = healing(['shop/p/a/a1', 'shop/p/b/b1', 'shop/p/c/c1']);
    answers.set('a1', refused('Cooldown', 900));
    answers.set('b1', refused('Cooldown', 300));
    answers.set('c1', refused('MinHealthy'));
    expect(await round()).toEqual(['a1', 'b1', 'c1']);
    await clock.advance(200);
    expect(await round()).toEqual([]);
    await clock.advance(200);
    // Only b1 may be asked about again, but the room that there may be now is for a1.
    expect(await round()).toEqual(['a1', 'b1']);
  });

  it('begins with the policy that acted longest ago', async () => {
    const { record, round } = healing(['shop/p/a/a1', 'shop/q/b/b1', 'shop/r/c/c1']);
    record('a1', 'Succeeded', '2026-01-01T00:00:09Z');
    record('b1', 'Succeeded', '2026-01-01T00:00:05Z');
    expect(await round()).toEqual(['c1', 'b1', 'a1']);
  });

  it('ends although a submission hangs, and goes on with the other policies', async () => {
    const { clock, answers, round } = healing(['shop/p/a/a1', 'shop/p/b/b1', 'shop/q/c/c1']);
    const hanging = Promise.withResolvers<Submission>();
    answers.set('a1', hanging.promise);
    expect((await round()).toSorted()).toEqual(['a1', 'c1']);
    await clock.advance(20_000);
    expect((await round()).toSorted()).toEqual(['c1']);
    hanging.resolve(refused('NotCorroborated'));
    await clock.advance(20_000);
    expect((await round()).toSorted()).toEqual(['a1', 'b1', 'c1']);
  });

  it('lets nobody wait long behind more policies that hang than are healed at a time', async () => {
    const stuck = Array.from({ length: 10 }, (_, index) => `s${index}`);
    const leaks = [...stuck.map((name) => `bank/${name}/${name}/${name}`), 'shop/q/c/c1'];
    const { clock, asked, answers, round } = healing(leaks);
    for (const name of stuck) answers.set(name, new Promise(() => undefined));
    await round();
    await clock.advance(5_000);
    expect(asked.indexOf('c1')).toBeLessThan(10);
    expect(asked.filter((name) => name !== 'c1')).toEqual(stuck);
    await clock.advance(60_000);
    expect(await round()).toEqual(['c1']);
  });
});
