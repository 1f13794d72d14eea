// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  type Disturbance,
  isSure,
  type Suspect,
  visibleIn,
} from '../../../../src/base/domain/diagnosis/disturbance.ts';
import { withSharedPlaces } from '../../../../src/control/healing/diagnose/causes/shared-places.ts';
import type { ObservedPod } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { disturbanceAt } from '../../../model/disturbances.ts';
import { party } from '../../analysis/diagnosis/situations.ts';

type Layout = Record<string, readonly string[]>;

/** The letter of a node is its zone. */
const SPREAD: Layout = { web: ['a1', 'b1'], cart: ['a1', 'b1'], stock: ['a2', 'b1'], db: ['a1'] };

const join = (
  found: readonly Disturbance[],
  { layout = SPREAD, lost = [] as string[], hasZones = true } = {},
) =>
  withSharedPlaces(found, {
    namespace: 'shop',
    zoneOf: (node) => (hasZones ? node[0] : undefined),
    workloads: Object.entries(layout).map(([name, nodes]) => ({
      workload: party(name).workload!,
      pods: nodes.map(
        (nodeName) =>
          ({
            facts: {
              name: `${name}-${nodeName}`,
              uid: `${name}-${nodeName}`,
              nodeName,
              ready: !lost.includes(nodeName),
            },
            ...(lost.includes(nodeName) && {
              trouble: { state: 'NodeLost', text: 'lost', sinceMs: 45_000 },
            }),
          }) as ObservedPod,
      ),
    })),
  });
const causesOf = (...args: Parameters<typeof join>) =>
  join(...args).map((each) => `${each.suspects[0].party.name}${isSure(each) ? '' : '?'}`);

const fault = (
  name: string,
  nodes: readonly string[] = [],
  more: Partial<Suspect> = {},
  sinceMs = 0,
) => {
  const pods = { uids: nodes.map((node) => `${name}-${node}`), sinceMs, isOwn: true };
  return disturbanceAt(
    [party(name)],
    { kind: 'Code', ...(nodes.length > 0 && { pods }), ...more },
    sinceMs,
  );
};

describe('lost nodes', () => {
  const down = ['cart', 'db', 'stock'].map((name) => fault(name, [], { kind: 'Unavailable' }));

  it('are one cause, and a zone only if all that the namespace has there is lost', () => {
    expect(causesOf(down, { lost: ['a1'] })).toEqual(['stock', 'node a1']);
    expect(causesOf(down, { lost: ['a1', 'a2'] })).toEqual(['zone a']);
    expect(causesOf(down, { lost: ['a1', 'a2'], hasZones: false })).toEqual(['node a1, a2']);
    expect(causesOf(down, { lost: ['a1', 'a2'], layout: { ...SPREAD, mail: ['a3'] } })).toEqual([
      'node a1, a2',
    ]);
  });

  it('explain neither a release nor a much later fault', () => {
    const others = [fault('cart', [], { kind: 'Rollout' }), fault('web', [], {}, 600_000)];
    expect(causesOf(others, { lost: ['a1'] })).toEqual(['cart', 'web']);
  });

  it('keep the texts of each namespace to it', () => {
    const found = disturbanceAt([party('db'), party('billing', 'lab')], { kind: 'Unavailable' });
    const [all] = join([found], { lost: ['a1'] });
    expect(all?.victims.map(({ party }) => party.name).sort()).toEqual([
      'billing',
      'cart',
      'db',
      'web',
    ]);
    expect(JSON.stringify(visibleIn('shop', all!))).not.toContain('40 %');
    expect(JSON.stringify(visibleIn('lab', all!))).not.toMatch(/db-a1|not Ready/);
  });
});

describe('a node or zone that is Ready', () => {
  it('is the cause if several workloads fail only there', () => {
    expect(causesOf([fault('web', ['a1']), fault('cart', ['a1'])])).toEqual(['node a1']);
    expect(causesOf([fault('web', ['a1']), fault('db', ['a1'])])).toEqual(['node a1?']);
    expect(causesOf([fault('web', ['a1']), fault('stock', ['a2'])])).toEqual(['zone a']);
  });

  it.each<[string, Disturbance[], Layout?]>([
    ['one workload fails everywhere', [fault('web', ['a1']), fault('cart', ['a1', 'b1'])]],
    ['they began at different times', [fault('web', ['a1']), fault('cart', ['a1'], {}, 600_000)]],
    ['one is a new release', [fault('web', ['a1']), fault('cart', ['a1'], { kind: 'Rollout' })]],
    ['they are in different zones', [fault('web', ['a1']), fault('cart', ['b1'])]],
    [
      'all pods are there',
      ['web', 'cart', 'db'].map((name) => fault(name, ['a1'])),
      { web: ['a1'], cart: ['a1'], db: ['a1'] },
    ],
    [
      'the metrics of a single replica may show its callee',
      [
        fault('web', ['a1']),
        fault('db', [], { pods: { uids: ['db-a1'], sinceMs: 0, isOwn: false } }),
      ],
    ],
  ])('is not the cause if %s', (_, found, layout = SPREAD) => {
    expect(join(found, { layout })).toEqual(found);
  });
});
