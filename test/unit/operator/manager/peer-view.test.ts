// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../../src/kubernetes/client/resource.ts';
import {
  PEER_ANNOTATION,
  type PeerAnnouncement,
  type PeerFacts,
  peerView,
  readAnnouncement,
} from '../../../../src/operator/manager/peer-view.ts';

const KEY = 'A'.repeat(43);
const card = (identity: string, change: Partial<PeerAnnouncement> = {}): PeerAnnouncement => ({
  identity,
  lease: 'homeostat',
  port: 4_319,
  key: KEY,
  ...change,
});

const pod = (
  name: string,
  said: PeerAnnouncement | string | null,
  status: object = { podIP: '10.0.0.2', phase: 'Running' },
): KubeObject =>
  ({
    metadata: {
      name,
      namespace: 'ops',
      uid: name,
      resourceVersion: '1',
      ...(said !== null && {
        annotations: { [PEER_ANNOTATION]: typeof said === 'string' ? said : JSON.stringify(said) },
      }),
    },
    status,
  }) as KubeObject;

const facts = (holder: string | null, change: Partial<PeerFacts> = {}): PeerFacts => ({
  own: { ...card('a_1'), podName: 'a' },
  pods: [pod('a', card('a_1')), pod('b', card('b_1'))],
  holder: holder === null ? null : { identity: holder, knownUntilMs: 7_000 },
  isLeaving: false,
  ...change,
});

const b = { identity: 'b_1', host: '10.0.0.2', port: 4_319, key: KEY };

describe('peerView', () => {
  it.each<[string, PeerFacts, object]>([
    ['itself', facts('a_1'), { kind: 'active', untilMs: 7_000 }],
    ['itself, before the pods are listed', facts('a_1', { pods: null }), { kind: 'active' }],
    ['the other', facts('b_1'), { kind: 'standby', active: b }],
    ['nobody', facts(''), { kind: 'nobody', untilMs: 7_000 }],
    ['nobody, and the others are not listed', facts('', { pods: null }), { kind: 'unknown' }],
    ['who is not known', facts(null), { kind: 'unknown' }],
    ['an earlier life of its own pod', facts('a_0'), { kind: 'nobody' }],
    ['an earlier life of the other pod', facts('b_0'), { kind: 'nobody' }],
    ['a pod that is not there', facts('c_1'), { kind: 'unknown' }],
    ['a process outside', facts('laptop'), { kind: 'unknown' }],
    [
      'a pod that has not said how it is reached',
      facts('b_1', { pods: [pod('b', null)] }),
      { kind: 'unknown' },
    ],
    ['itself, about to stop', facts('a_1', { isLeaving: true }), { kind: 'unknown' }],
    ['nobody, about to stop', facts('', { isLeaving: true }), { kind: 'unknown' }],
  ])('knows who leads: %s', (_, given, role) => {
    expect(peerView(given).role).toMatchObject(role);
  });

  it.each<[string, KubeObject]>([
    ['the own pod', pod('a', card('a_0'))],
    ['no annotation', pod('c', null)],
    ['no JSON', pod('c', '{')],
    ['no object', pod('c', '7')],
    ['no key', pod('c', card('c_1', { key: 'short' }))],
    ['no port', pod('c', card('c_1', { port: 0 }))],
    ['a port beyond all', pod('c', card('c_1', { port: 65_536 }))],
    ['no name', pod('c', card(''))],
    ['another Lease', pod('c', card('c_1', { lease: 'other' }))],
    ['no address yet', pod('c', card('c_1'), { phase: 'Pending' })],
    ['a pod that has ended', pod('c', card('c_1'), { podIP: '10.0.0.3', phase: 'Failed' })],
  ])('counts no peer: %s', (_, other) => {
    expect(peerView(facts('', { pods: [other] })).peers).toEqual([]);
  });

  it('names every peer once, with nothing but how it is reached', () => {
    const pods = ['b', 'c', 'd'].map((name) => pod(name, card(`${name}_1`)));
    const { peers } = peerView(facts('b_1', { pods }));
    expect(peers.map(({ identity }) => identity)).toEqual(['b_1', 'c_1', 'd_1']);
    expect(peers[0]).toEqual(b);
  });

  it('never lets two replicas that see the same Lease both believe that they lead', async () => {
    const names = ['a', 'b', 'c'];
    await fc.assert(
      fc.property(
        fc.constantFrom('', 'a_1', 'b_1', 'c_1', 'a_0', 'b_0', 'z_1', null),
        fc.subarray(names),
        (holder, published) => {
          const pods = names.map((name) =>
            pod(name, published.includes(name) ? card(`${name}_1`) : null),
          );
          const roles = names.map(
            (name) =>
              peerView(facts(holder, { own: { ...card(`${name}_1`), podName: name }, pods })).role,
          );
          const active = roles.filter(({ kind }) => kind === 'active').length;
          const free = roles.filter(({ kind }) => kind === 'nobody').length;
          expect(active).toBeLessThanOrEqual(1);
          // Where one leads, no other takes anything in on its own word.
          if (active === 1) expect(free).toBe(0);
          for (const role of roles) {
            if (role.kind === 'standby') expect(role.active.identity).toBe(holder);
          }
        },
      ),
    );
  });
});

describe('readAnnouncement', () => {
  it('takes any annotation without throwing, and gives back only what it understands', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string(), fc.json()), (text) => {
        const read = readAnnouncement(pod('c', text));
        if (read !== null) expect(readAnnouncement(pod('c', read))).toEqual(read);
      }),
    );
  });
});
