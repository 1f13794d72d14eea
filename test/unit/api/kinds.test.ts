// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { customResourceDefinition } from '../../../src/api/crd.ts';
import { kinds } from '../../../src/api/kinds.ts';
import type { StructuralSchema } from '../../../src/api/structural-schema.ts';

const named = (id: string, params: z.ZodObject) => ({ id, params: params.describe(`${id}.`) });
const share = z.int().min(1).max(100).optional().describe('Share of the limit.');
const all = kinds({
  detectors: [named('MemoryNearLimit', z.object({ share })), named('SlowQuery', z.object({}))],
  actions: [named('drainNode', z.object({})), named('restart', z.object({}))],
  invariants: [named('NoSplit', z.object({})), named('MinReady', z.object({ share }))],
});

/** Follows a printer column's path through a schema; filters of lists are steps into their items. */
const fieldAt = (schema: StructuralSchema, jsonPath: string): StructuralSchema | undefined => {
  const steps = jsonPath
    .replaceAll(/\[(\?\([^)]*\)|0)\]/g, '.[]')
    .split('.')
    .filter(Boolean);
  return steps.reduce<StructuralSchema | undefined>(
    (at, step) => (step === '[]' ? at?.items : at?.properties?.[step]),
    schema,
  );
};

const schemaOf = (kind: (typeof all)[number]): StructuralSchema =>
  customResourceDefinition(kind).spec.versions[0]!.schema.openAPIV3Schema as StructuralSchema;

const policies = all.filter(({ kind }) => kind.endsWith('HealingPolicy'));

describe('kinds', () => {
  it('are sorted and carry the short names that people type', () => {
    expect(all.map(({ kind, shortName }) => [kind, shortName])).toEqual([
      ['ClusterHealingPolicy', 'chpol'],
      ['HealingAction', 'hact'],
      ['HealingApproval', 'happ'],
      ['HealingPolicy', 'hpol'],
      ['HealingProposal', 'hprop'],
      ['Incident', 'inc'],
      ['InvariantSpec', 'inv'],
      ['QuorumGroup', 'qgroup'],
      ['ReleaseVerdict', 'rverdict'],
      ['ReplicaHold', 'rhold'],
      ['TrackRecord', 'trec'],
    ]);
  });

  it.each(policies)('have a field for each detector and action: $kind', (kind) => {
    const { triggers, actions } = schemaOf(kind).properties?.['spec']?.properties ?? {};
    const { memoryNearLimit, slowQuery } = triggers?.items?.properties ?? {};
    expect(memoryNearLimit?.properties?.['share']?.maximum).toBe(100);
    expect(slowQuery).toEqual({
      type: 'object',
      description: 'SlowQuery.',
      'x-kubernetes-map-type': 'atomic',
    });
    expect(actions?.items?.properties).toMatchObject({ drainNode: {}, restart: {} });
  });

  it.each(policies)('want exactly one of them: $kind', (kind) => {
    const { triggers, actions } = schemaOf(kind).properties?.['spec']?.properties ?? {};
    const rules = [triggers, actions].map((list) => list?.items?.['x-kubernetes-validations']);
    expect(rules).toEqual([
      [
        {
          rule: '[has(self.memoryNearLimit), has(self.slowQuery), has(self.quorumLoss), has(self.networkPartition), has(self.replicationFailure), has(self.invariantViolated), has(self.unavailable)].filter(isSet, isSet).size() == 1',
          message:
            'must have exactly one detector: `memoryNearLimit`, `slowQuery`, `quorumLoss`, `networkPartition`, `replicationFailure`, `invariantViolated` or `unavailable`; without settings write `memoryNearLimit: {}`',
        },
      ],
      [
        {
          rule: '[has(self.drainNode), has(self.restart), has(self.addReplicas), has(self.autoscale), has(self.moveLeader), has(self.steer), has(self.fence), has(self.reload), has(self.replaceMember), has(self.recoverQuorum)].filter(isSet, isSet).size() == 1',
          message:
            'must have exactly one action: `drainNode`, `restart`, `addReplicas`, `autoscale`, `moveLeader`, `steer`, `fence`, `reload`, `replaceMember` or `recoverQuorum`; without settings write `restart: {}`',
        },
        ...[
          '!has(self.triggers) || has(self.restart) || has(self.addReplicas)',
          '!has(self.addReplicas) || has(self.triggers)',
          '!has(self.causes) || (has(self.triggers) && !has(self.addReplicas))',
        ].map((rule) => expect.objectContaining({ rule })),
      ],
    ]);
  });

  it.each(all)('have only columns and selectors that lead to a field: $kind', (kind) => {
    const schema = schemaOf(kind);
    const paths = [...kind.columns.map(({ jsonPath }) => jsonPath), ...kind.selectable];
    const dangling = paths.filter(
      (path) => !path.startsWith('.metadata') && fieldAt(schema, path)?.type === undefined,
    );
    expect(dangling).toEqual([]);
    expect(kind.selectable.length).toBeLessThanOrEqual(8);
  });
});
