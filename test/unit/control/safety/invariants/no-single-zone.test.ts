// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import type { NodeFacts, Placement } from '../../../../../src/base/domain/actions/healing.ts';
import { node, podsOn, say } from '../invariant-of.ts';
import { NOW } from '../valid-input.ts';

const nodes = [node('a1', 'a'), node('a2', 'a'), node('b1', 'b'), node('mute', null)];

const of = (on: readonly (string | null)[], rest: object = {}, all = nodes) =>
  say({ noSingleZone: {} }, { pods: podsOn(...on), ...rest }, { nodes: known(all, NOW, 'test') });

/** After a pod of zone b went: two stay in zone a, one is still to come. */
const toCome = (b1: Partial<NodeFacts>, placement?: Placement) => {
  const pods = podsOn('a1', 'a2').map((pod) => ({ ...pod, ...(placement && { placement }) }));
  return of([], { pods, isPresent: false }, [
    node('a1', 'a'),
    node('a2', 'a'),
    node('b1', 'b', b1),
  ]);
};

describe('NoSingleZone', () => {
  it.each([
    [['a1', 'b1'], 'True', '2 ready replicas in zone a, b'],
    [['a1', 'a2'], 'False', '2 ready replicas in zone a'],
    [['a1'], 'False', '1 ready replica in zone a'],
    [[], 'False', '0 ready replicas'],
    [['a1', 'mute'], 'Unknown', 'the zone of node mute is unknown'],
    [['a1', 'b1', 'mute'], 'True', '3 ready replicas in zone a, b'],
    [['a1', 'gone'], 'Unknown', 'the zone of node gone is unknown'],
  ] as const)('of %j is %s now', (on, verdict, values) => {
    expect(of(on)).toMatchObject({ verdict, values });
  });

  it('is unknown while nodes cannot be read', () => {
    const said = say({ noSingleZone: {} }, { pods: podsOn('a1', 'b1') });
    expect(said).toEqual({ verdict: 'Unknown', values: 'nodes could not be read' });
  });

  it('is kept by a replica that is still to come, where a node that fits it keeps it', () => {
    expect(toCome({})).toMatchObject({ verdict: 'True' });
  });

  const taint = { key: 'gpu', value: 'yes', effect: 'NoSchedule' };
  const inB = (operator: string, values: readonly string[], hasFields = false): Placement => ({
    nodeTerms: [
      { matchExpressions: [{ key: 'topology.kubernetes.io/zone', operator, values }], hasFields },
    ],
  });
  it.each<readonly [string, Partial<NodeFacts>, Placement | undefined]>([
    ['is cordoned or not Ready', { isOpen: false }, undefined],
    ['has a taint', { taints: [taint] }, undefined],
    ['has not the labels that the pod selects', {}, { nodeSelector: { disk: 'fast' } }],
    ['is excluded by the affinity of the pod', {}, inB('NotIn', ['b'])],
    ['is compared in a way that we do not know', {}, inB('Gt', ['1'])],
    ['is selected by a field', {}, inB('In', ['b'], true)],
  ])('is lost where the only other node %s', (_, b1, placement) => {
    expect(toCome(b1, placement)).toMatchObject({
      verdict: 'False',
      values: '2 ready replicas in zone a, and no node of another zone fits',
    });
  });

  it.each<readonly [string, Partial<NodeFacts>, Placement]>([
    [
      'tolerates its taint',
      { taints: [taint] },
      { tolerations: [{ ...taint, operator: 'Equal' }] },
    ],
    [
      'tolerates everything',
      { taints: [taint] },
      { tolerations: [{ key: '', operator: 'Exists', value: '', effect: '' }] },
    ],
    ['selects its zone', {}, inB('In', ['b'])],
  ])('is kept where the pod %s', (_, b1, placement) => {
    expect(toCome(b1, placement)).toMatchObject({ verdict: 'True' });
  });
});
