// SPDX-License-Identifier: Apache-2.0
// Whatever comes in whatever order, the index says what a look at all objects would say.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { selectingTarget } from '../../../../src/api/policy-target.ts';
import { containerKey, type ObjectDelta } from '../../../../src/base/domain/cluster/entity.ts';
import type { Analysis, Binding } from '../../../../src/base/domain/messages/analysis.ts';
import { healingPolicySpecSchema } from '../../../../src/control/registered.ts';
import { ClusterIndex } from '../../../../src/kubernetes/cache/cluster-index.ts';
import type {
  WatchedChange,
  WatchedResource,
} from '../../../../src/kubernetes/cache/cluster-state.ts';
import { replicaSetOwners, workloadUidOf } from '../../../../src/kubernetes/objects/ownership.ts';
import { parseHealingPolicy } from '../../../../src/kubernetes/objects/parse-kinds.ts';
import { observedPod, workloadFacts } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { Bindings } from '../../../../src/operator/manager/bindings.ts';
import { ofLength } from '../../../length.ts';

const NAMES = ['a', 'b', 'c'] as const;
/** Mostly the first, so that objects meet. */
const life = fc.nat(4).map((n) => (n === 0 ? 1 : 0));

/** One object in one of its lives; what it says depends on the other numbers. */
interface Step {
  readonly resource: WatchedResource;
  readonly namespace: string;
  readonly name: string;
  readonly life: number;
  readonly owner: string;
  readonly ownerLife: number;
  readonly label: string;
  readonly isGone: boolean;
  /** Whether the loop looks after this step. */
  readonly isLook: boolean;
}

const step: fc.Arbitrary<Step> = fc.record({
  resource: fc.constantFrom<WatchedResource>(
    ...(['pods', 'pods', 'replicasets', 'deployments', 'statefulsets', 'healingpolicies'] as const),
  ),
  namespace: fc.constantFrom('shop', 'shop', 'shop', 'bank'),
  name: fc.constantFrom(...NAMES),
  life,
  owner: fc.constantFrom(...NAMES, ''),
  ownerLife: life,
  label: fc.constantFrom('x', 'x', 'y'),
  isGone: fc.nat(6).map((n) => n === 0),
  isLook: fc.boolean(),
});

const uidOf = (kind: string, { namespace }: Step, name: string, life: number): string =>
  `${kind}-${namespace}-${name}-${life}`;

const ownersOf = (each: Step): readonly object[] => {
  const { resource, owner, ownerLife } = each;
  if (owner === '') return [];
  const inPods = owner === 'c' ? 'StatefulSet' : 'ReplicaSet';
  const kind = resource === 'pods' ? inPods : 'Deployment';
  const uid = uidOf(kind, each, owner, ownerLife);
  return [{ apiVersion: 'apps/v1', kind, name: owner, uid, controller: true }];
};

const KINDS: Readonly<Partial<Record<WatchedResource, string>>> = {
  pods: 'Pod',
  replicasets: 'ReplicaSet',
  deployments: 'Deployment',
  statefulsets: 'StatefulSet',
  healingpolicies: 'HealingPolicy',
};

let version = 0;

const rawOf = (each: Step): object => {
  const { resource, namespace, name, life, label } = each;
  version += 1;
  const metadata = {
    namespace,
    name,
    uid: uidOf(KINDS[resource] ?? '', each, name, life),
    resourceVersion: String(version),
    creationTimestamp: '2026-01-01T00:00:00Z',
    labels: { app: label },
    ownerReferences: ownersOf(each),
  };
  if (resource === 'pods') return { metadata, spec: { containers: [{ name }, { name: 'proxy' }] } };
  if (resource !== 'healingpolicies') return { metadata, spec: { replicas: life } };
  const selector = { matchLabels: { app: label } };
  const kind = life === 0 ? 'Deployment' : 'StatefulSet';
  const spec = healingPolicySpecSchema.parse({
    targets: [{ name: 'all', kind, selector, ...(label === 'x' ? { containers: ['a'] } : {}) }],
    triggers: [{ name: 'leak', memoryLeak: {} }],
    actions: [{ name: 'restart', restart: {} }],
  });
  return { metadata, spec };
};

/** The same by looking at everything. */
class Everything {
  readonly #objects = new Map<string, WatchedChange>();

  apply(change: WatchedChange): void {
    const key = [change.resource, change.namespace, change.name].join('/');
    if (change.object === null) this.#objects.delete(key);
    else this.#objects.set(key, change);
  }

  #of(resource: WatchedResource): readonly object[] {
    return [...this.#objects.values()].flatMap(({ resource: its, object }) =>
      its === resource && object !== null ? [object] : [],
    );
  }

  owners(): ReadonlyMap<string, string | null> {
    const sets = replicaSetOwners(this.#of('replicasets'));
    return new Map(
      this.#of('pods').map((raw) => {
        const pod = observedPod(raw);
        return [pod?.facts.uid ?? '', pod && workloadUidOf(pod, sets)];
      }),
    );
  }

  containers(): ReadonlyMap<string, readonly string[]> {
    const owners = this.owners();
    const workloads = [
      ...this.#of('deployments').map((raw) => [raw, 'Deployment'] as const),
      ...this.#of('statefulsets').map((raw) => [raw, 'StatefulSet'] as const),
    ].flatMap(([raw, kind]) => workloadFacts(raw, { apiVersion: 'apps/v1', kind }) ?? []);
    const pods = this.#of('pods').flatMap((raw) => observedPod(raw) ?? []);
    const policies = this.#of('healingpolicies').flatMap((raw) => parseHealingPolicy(raw) ?? []);
    return new Map(
      policies.map((policy) => {
        const keys = workloads.flatMap((workload) => {
          const target = selectingTarget(policy, workload);
          return pods
            .filter(({ facts }) => owners.get(facts.uid) === workload.ref.uid)
            .flatMap(({ facts }) => facts.containers.map(({ name }) => [facts.uid, name] as const))
            .filter(([, name]) => target && target.containers?.includes(name) !== false)
            .map(([uid, name]) => containerKey(uid, name));
        });
        return [policy.metadata.uid, keys.toSorted()];
      }),
    );
  }
}

describe('ClusterIndex', () => {
  it('knows who owns which pods and what policies select, whatever is heard of first', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 80, size: 'max' }), (steps) => {
        const [index, everything, bindings] = [
          new ClusterIndex(),
          new Everything(),
          new Bindings(),
        ];
        const told = new Map<string, string | null>();
        let bound: readonly Binding[] = [];
        const analysis = {
          apply: (deltas: readonly ObjectDelta[]) => {
            for (const each of deltas) {
              if (each.kind === 'delete') told.delete(each.podUid);
              else told.set(each.podUid, each.containers[0]?.ref.workload?.uid ?? null);
            }
          },
          bind: (all: readonly Binding[]) => {
            bound = all;
          },
        } as unknown as Analysis;
        for (const each of steps) {
          const { resource, namespace, name } = each;
          const change = { resource, namespace, name, object: each.isGone ? null : rawOf(each) };
          index.apply(change);
          everything.apply(change);
          if (!each.isLook) continue;
          const { watched } = bindings.refresh(index, analysis);
          const expected = everything.containers();
          const found = watched.map(
            ({ policy, targets }) => [policy.metadata.uid, targets.containers.toSorted()] as const,
          );
          expect(new Map(found)).toEqual(expected);
          const inWorker = bound.map(
            ({ trigger, containers }) => [trigger.policyUid, containers.toSorted()] as const,
          );
          expect(new Map(inWorker)).toEqual(expected);
          expect(told).toEqual(everything.owners());
        }
      }),
      { numRuns: ofLength(100, 1_000) },
    );
  });

  it('lists nothing anew, binds nothing and tells nothing while nothing changes', () => {
    const index = new ClusterIndex();
    const usual = { life: 0, ownerLife: 0, label: 'x', isGone: false, isLook: true };
    const put = (resource: WatchedResource, name: string, owner: string): void => {
      const object = rawOf({ ...usual, resource, namespace: 'shop', name, owner });
      index.apply({ resource, namespace: 'shop', name, object });
    };
    put('deployments', 'a', '');
    put('replicasets', 'a', 'a');
    put('pods', 'a', 'a');
    put('healingpolicies', 'a', '');
    const calls: string[] = [];
    const analysis = {
      apply: () => calls.push('apply'),
      bind: () => calls.push('bind'),
    } as unknown as Analysis;
    const bindings = new Bindings();
    const first = bindings.refresh(index, analysis);
    expect(calls.splice(0)).toEqual(['apply', 'bind']);
    const lists = (): readonly unknown[] => [
      index.policies(),
      index.pods('shop'),
      index.actions('shop'),
    ];
    const before = lists();
    expect(bindings.refresh(index, analysis)).toEqual({ watched: first.watched, isRebound: false });
    // New versions that say the same.
    put('pods', 'a', 'a');
    put('deployments', 'a', '');
    const nothing = { pods: new Map(), owners: new Set(), workloads: new Map(), reverts: [] };
    expect(index.takeChanges()).toEqual({ ...nothing, routes: [] });
    put('healingpolicies', 'b', '');
    index.apply({ resource: 'healingpolicies', namespace: 'shop', name: 'b', object: null });
    bindings.refresh(index, analysis);
    expect(calls).toEqual([]);
    put('services', 'a', '');
    expect(lists()[2]).toBe(before[2]);
    expect(lists()[1]).not.toBe(before[1]);
  });
});
