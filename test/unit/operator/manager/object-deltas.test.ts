// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { KnownPod } from '../../../../src/kubernetes/cache/pod-index.ts';
import { observedPod } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { ObjectDeltas } from '../../../../src/operator/manager/object-deltas.ts';

interface PodSpec {
  readonly uid?: string;
  readonly ip?: string;
  readonly hostNetwork?: boolean;
  readonly restarts?: number;
  readonly phase?: string;
}

const rawPod = ({
  uid = 'u1',
  ip = '10.0.0.1',
  hostNetwork = false,
  restarts = 0,
  phase = 'Running',
}: PodSpec) => ({
  metadata: {
    namespace: 'shop',
    name: `pod-${uid}`,
    uid,
    resourceVersion: '1',
    creationTimestamp: '2026-01-01T00:00:00Z',
    labels: { app: 'cart' },
  },
  spec: { nodeName: 'node-1', hostNetwork, containers: [{ name: 'app' }, { name: 'proxy' }] },
  status: {
    phase,
    podIP: ip,
    podIPs: [{ ip }, { ip: 'fd00::1' }],
    containerStatuses: [{ name: 'app', restartCount: restarts }],
  },
});

const known = (spec: PodSpec, owner: KnownPod['owner'] = null): KnownPod => {
  const pod = observedPod(rawPod(spec));
  if (pod === null) throw new Error('the pod of the test is not whole');
  return { pod, owner };
};

/** Changes as the index tells them; a uid alone: that pod is gone. */
const changes = (...found: readonly (KnownPod | string)[]) =>
  new Map(
    found.map((each) =>
      typeof each === 'string' ? ([each, null] as const) : ([each.pod.facts.uid, each] as const),
    ),
  );

describe('ObjectDeltas', () => {
  it('sends every container of a pod, with where it runs', () => {
    const deltas = new ObjectDeltas();
    const pod = known({});
    const [delta, ...rest] = deltas.next(changes(pod));
    expect(rest).toEqual([]);
    expect(delta).toMatchObject({
      kind: 'upsert',
      podUid: 'u1',
      placement: { nodeName: 'node-1', ips: ['10.0.0.1', 'fd00::1'] },
      labels: { app: 'cart' },
    });
    if (delta?.kind !== 'upsert') throw new Error('not an upsert');
    expect(delta.containers.map(({ ref }) => ref.container)).toEqual(['app', 'proxy']);
    expect(delta.containers.map(({ ref }) => ref.workload)).toEqual([null, null]);
  });

  it('sends nothing for what did not change, be it the same object or an equal one', () => {
    const deltas = new ObjectDeltas();
    const pod = known({});
    deltas.next(changes(pod));
    expect(deltas.next(changes(pod))).toEqual([]);
    expect(deltas.next(changes(known({})))).toEqual([]);
  });

  it('sends a change, a new owner and a deletion', () => {
    const deltas = new ObjectDeltas();
    deltas.next(changes(known({})));
    expect(deltas.next(changes(known({ restarts: 1 })))).toMatchObject([{ kind: 'upsert' }]);
    const pod = known({ restarts: 1 });
    deltas.next(changes(pod));
    const owner = {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      namespace: 'shop',
      name: 'd',
      uid: 'o',
    };
    expect(deltas.next(changes({ ...pod, owner }))).toMatchObject([
      { kind: 'upsert', containers: [{ ref: { workload: owner } }, {}] },
    ]);
    expect(deltas.next(changes('u1'))).toEqual([{ kind: 'delete', podUid: 'u1' }]);
    expect(deltas.next(changes('u1', 'never-told'))).toEqual([]);
  });

  it('gives a pod with host network no address: it is shared', () => {
    const [delta] = new ObjectDeltas().next(changes(known({ hostNetwork: true })));
    expect(delta).toMatchObject({ placement: { nodeName: 'node-1', ips: [] } });
  });

  it.each(['Succeeded', 'Failed'])('takes addresses and labels from a pod that %s', (phase) => {
    const deltas = new ObjectDeltas();
    deltas.next(changes(known({})));
    expect(deltas.next(changes(known({ phase })))).toMatchObject([
      { kind: 'upsert', placement: { nodeName: 'node-1', ips: [] }, labels: {} },
    ]);
  });
});

describe('the original limit of a container', () => {
  const MIB = 2 ** 20;
  const withLimit = (memory: string) => {
    const raw = rawPod({});
    const containers = [{ name: 'app', resources: { limits: { memory } } }];
    return changes({ pod: observedPod({ ...raw, spec: { containers } })!, owner: null });
  };
  const resizes = (mode = 'Auto', phase = 'Executing') =>
    [
      {
        metadata: { uid: 'resize-1' },
        spec: {
          mode,
          action: { resize: {} },
          target: { uid: 'u1', container: 'app' },
          cause: { measures: {} },
          intents: [{ body: JSON.stringify({ from: '256Mi', to: '512Mi' }) }],
        },
        status: { phase },
      },
    ] as never;
  const originalsIn = (deltas: ReturnType<ObjectDeltas['next']>) =>
    deltas.flatMap((each) => (each.kind === 'upsert' ? each.containers : [])).at(-1)
      ?.originalLimitBytes;

  it('is sent whichever of the pod and the HealingAction is seen first', () => {
    const [podFirst, actionFirst, records] = [new ObjectDeltas(), new ObjectDeltas(), resizes()];
    podFirst.next(withLimit('512Mi'));
    expect(originalsIn(podFirst.next(changes(), records))).toBe(256 * MIB);
    actionFirst.next(changes(), records);
    expect(originalsIn(actionFirst.next(withLimit('512Mi'), records))).toBe(256 * MIB);
  });

  it('outlasts the HealingAction, but not a limit that somebody else sets', () => {
    const deltas = new ObjectDeltas();
    expect(originalsIn(deltas.next(withLimit('256Mi'), resizes()))).toBeUndefined();
    expect(originalsIn(deltas.next(withLimit('512Mi'), []))).toBe(256 * MIB);
    expect(originalsIn(deltas.next(withLimit('1Gi'), []))).toBeUndefined();
  });

  it.each(['AwaitingApproval', 'Rejected', 'Expired', 'Blocked'])(
    'is not taken from a resize that is %s, if somebody else sets the same limit',
    (phase) => {
      const deltas = new ObjectDeltas().next(withLimit('512Mi'), resizes('Approve', phase));
      expect(originalsIn(deltas)).toBeUndefined();
    },
  );

  it('is taken from a request once it is carried out', () => {
    const deltas = new ObjectDeltas();
    deltas.next(withLimit('256Mi'), resizes('Approve', 'AwaitingApproval'));
    expect(originalsIn(deltas.next(withLimit('512Mi'), resizes('Approve')))).toBe(256 * MIB);
  });

  it('is not taken from a dry run', () => {
    const deltas = new ObjectDeltas().next(withLimit('512Mi'), resizes('DryRun'));
    expect(originalsIn(deltas)).toBeUndefined();
  });
});
