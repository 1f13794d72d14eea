// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { PodDirectory } from '../../../../src/analysis/core/pod-directory.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { IdentityClaim } from '../../../../src/base/domain/telemetry/identity-claim.ts';

const facts = (
  uid: string,
  name: string,
  container: string,
  podCreatedAtMs = 1_000,
): ContainerFacts => ({
  ref: { pod: { namespace: 'shop', name, uid }, workload: null, container },
  templateHash: 'h',
  memoryLimitBytes: null,
  restartCount: 0,
  startedAtMs: podCreatedAtMs,
  podCreatedAtMs,
  podReady: true,
  lastTermination: null,
});

const directory = (): PodDirectory => {
  const pods = new PodDirectory();
  pods.apply({ kind: 'upsert', podUid: 'u1', containers: [facts('u1', 'web-1', 'app')] });
  pods.apply({
    kind: 'upsert',
    podUid: 'u2',
    containers: [facts('u2', 'web-2', 'app'), facts('u2', 'web-2', 'proxy')],
  });
  return pods;
};

/** A claim in which everything is said and everything is right. */
const COMPLETE: IdentityClaim = {
  podUid: 'u2',
  podName: 'web-2',
  namespace: 'shop',
  container: 'app',
};

const without = (...fields: (keyof IdentityClaim)[]): IdentityClaim =>
  Object.fromEntries(
    Object.entries(COMPLETE).filter(([field]) => !fields.includes(field as keyof IdentityClaim)),
  );

const TABLE: readonly (readonly [string, IdentityClaim, string])[] = [
  ['everything right', COMPLETE, 'u2/app'],
  ['uid and container alone', without('podName', 'namespace'), 'u2/app'],
  ['name instead of uid', without('podUid'), 'u2/app'],
  ['empty uid counts as not said', { ...COMPLETE, podUid: '' }, 'u2/app'],
  ['container not said, pod has one', { podUid: 'u1' }, 'u1/app'],
  ['container not said, pod has two', without('container'), 'ambiguous_container'],
  ['container empty, pod has two', { ...COMPLETE, container: '' }, 'ambiguous_container'],
  ['container of another name', { ...COMPLETE, container: 'other' }, 'unknown_container'],
  ['uid nobody has', { ...COMPLETE, podUid: 'u9' }, 'unknown_pod'],
  ['uid nobody has, name of a pod', { podUid: 'u9', podName: 'web-1' }, 'unknown_pod'],
  ['uid of one pod, name of another', { ...COMPLETE, podName: 'web-1' }, 'identity_conflict'],
  ['uid of a pod elsewhere', { ...COMPLETE, namespace: 'bank' }, 'identity_conflict'],
  ['name nobody has', { ...without('podUid'), podName: 'web-9' }, 'unknown_pod'],
  ['name in another namespace', { ...without('podUid'), namespace: 'bank' }, 'unknown_pod'],
  ['name without namespace', without('podUid', 'namespace'), 'no_identity'],
  ['namespace without name', without('podUid', 'podName'), 'no_identity'],
  ['service name alone', { serviceName: 'web' }, 'no_identity'],
  ['nothing', {}, 'no_identity'],
  ['a name that is a property of every object', { podUid: '__proto__' }, 'unknown_pod'],
  ['a container of such a name', { ...COMPLETE, container: 'constructor' }, 'unknown_container'],
];

describe('PodDirectory', () => {
  it.each(TABLE)('answers rightly when the claim is: %s', (_, claim, expected) => {
    const identity = directory().identify(claim);
    expect(identity.kind === 'container' ? identity.key : identity.reason).toBe(expected);
  });

  it('gives a name to the newer pod when the older one has not gone yet, in either order', () => {
    const older = facts('old', 'db-0', 'app', 1_000);
    const newer = facts('new', 'db-0', 'app', 2_000);
    for (const order of [
      [older, newer],
      [newer, older],
    ]) {
      const pods = new PodDirectory();
      for (const each of order) {
        pods.apply({ kind: 'upsert', podUid: each.ref.pod.uid, containers: [each] });
      }
      const claim = { namespace: 'shop', podName: 'db-0' };
      expect(pods.identify(claim)).toMatchObject({ key: 'new/app' });
      pods.apply({ kind: 'delete', podUid: 'old' });
      expect(pods.identify(claim)).toMatchObject({ key: 'new/app' });
      pods.apply({ kind: 'delete', podUid: 'new' });
      expect(pods.identify(claim)).toMatchObject({ reason: 'unknown_pod' });
    }
  });

  it('says which container runs a change has ended', () => {
    const pods = directory();
    const app = facts('u2', 'web-2', 'app');
    const upsert = (...containers: (typeof app)[]) =>
      pods.apply({ kind: 'upsert', podUid: 'u2', containers });
    expect(upsert(app, facts('u2', 'web-2', 'sidecar'))).toMatchObject({
      isNew: false,
      ended: [{ key: 'u2/proxy', nextMs: null }],
    });
    expect(upsert({ ...app, memoryLimitBytes: 1 }).ended).toEqual([
      { key: 'u2/sidecar', nextMs: null },
    ]);
    expect(upsert({ ...app, restartCount: 9, startedAtMs: 2e12 }).ended).toEqual([
      { key: 'u2/app', nextMs: 2e12 },
    ]);
    expect(pods.apply({ kind: 'delete', podUid: 'nobody' }).ended).toEqual([]);
    pods.apply({ kind: 'upsert', podUid: 'u1', containers: [] });
    expect(pods.size).toBe(1);
  });
});

describe('PodDirectory with a sender that proved who it is', () => {
  const two = (): PodDirectory => {
    const pods = directory();
    const inBank = facts('u3', 'vault-1', 'app');
    const there = {
      ...inBank,
      ref: { ...inBank.ref, pod: { ...inBank.ref.pod, namespace: 'bank' } },
    };
    pods.apply({ kind: 'upsert', podUid: 'u3', containers: [there] });
    return pods;
  };
  const CLAIMS: readonly (readonly [string, IdentityClaim])[] = [
    ['uid', { podUid: 'u3' }],
    ['uid and name', { podUid: 'u3', podName: 'vault-1' }],
    ['uid, and a namespace of its own', { podUid: 'u3', namespace: 'shop' }],
    ['uid, and everything right', { podUid: 'u3', podName: 'vault-1', namespace: 'bank' }],
    ['name and namespace', { podName: 'vault-1', namespace: 'bank' }],
    ['a name nobody has in that namespace', { podName: 'vault-9', namespace: 'bank' }],
    ['a uid nobody has, in that namespace', { podUid: 'u9', namespace: 'bank' }],
  ];

  it.each(CLAIMS)('refuses what names a pod of another namespace by %s', (_, claim) => {
    const identity = two().identify({ ...claim, speaksFor: ['shop'] });
    expect(identity).toEqual({ kind: 'refused', reason: 'not_entitled' });
    expect(two().podUid({ ...claim, speaksFor: ['shop'] })).toBeNull();
    expect(two().identify({ ...claim, speaksFor: [] })).toEqual(identity);
  });

  it('answers as ever within the namespaces that it may speak for, and without a list', () => {
    for (const [, claim, expected] of TABLE) {
      const answer = (speaksFor?: readonly string[]) => {
        const identity = two().identify({ ...claim, ...(speaksFor && { speaksFor }) });
        return identity.kind === 'container' ? identity.key : identity.reason;
      };
      expect(answer()).toBe(expected);
      expect(answer(['other', 'shop', 'bank'])).toBe(expected);
    }
  });
});
