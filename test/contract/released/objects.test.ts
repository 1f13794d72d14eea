// SPDX-License-Identifier: Apache-2.0
// What a released version has stored opens whole, and means the same.
import { describe, expect, it } from 'vitest';
import { detectorOf } from '../../../src/api/healing-policy.ts';
import type { StructuralSchema } from '../../../src/api/structural-schema.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { isOpen, summarise } from '../../../src/kubernetes/objects/healing-action.ts';
import { parseIncident, parseViolation } from '../../../src/kubernetes/objects/parse-incident.ts';
import {
  parseClusterHealingPolicy,
  parseHealingAction,
  parseHealingApproval,
  parseHealingPolicy,
  parseInvariantSpec,
  parseQuorumGroup,
  parseReleaseVerdict,
  parseReplicaHold,
  parseTrackRecord,
} from '../../../src/kubernetes/objects/parse-kinds.ts';
import { fieldRows } from '../../../tools/generate/schema-rows.ts';
import { RELEASES, releasedCrds, releasedObjects } from '../../fixtures/released/read-released.ts';

type Reader = (raw: unknown) => { readonly spec: unknown; readonly status?: unknown } | null;

const readIncident = (raw: unknown) => parseIncident(raw) ?? parseViolation(raw);
const READERS: Readonly<Record<string, Reader>> = {
  ClusterHealingPolicy: parseClusterHealingPolicy,
  HealingApproval: parseHealingApproval,
  InvariantSpec: parseInvariantSpec,
  QuorumGroup: parseQuorumGroup,
  ReleaseVerdict: parseReleaseVerdict,
  ReplicaHold: parseReplicaHold,
  // Its spec has no fields, so the parser leaves it out.
  TrackRecord: (raw) => ({ spec: {}, ...parseTrackRecord(raw) }),
  HealingPolicy: parseHealingPolicy,
  HealingAction: parseHealingAction,
  Incident: readIncident,
};
/** Kinds that the cluster of a release had no use for. Earlier releases stored them. */
const UNUSED_KINDS: Readonly<Record<string, readonly string[]>> = {
  '81d9290': ['QuorumGroup'],
  ec66517: ['InvariantSpec', 'QuorumGroup', 'ReplicaHold'],
  e83616e: ['QuorumGroup', 'ReplicaHold'],
  '71509df': ['ClusterHealingPolicy', 'InvariantSpec'],
  cbc590c: ['InvariantSpec', 'QuorumGroup', 'ReplicaHold'],
};
const first = releasedObjects('4ff5a61');
const ofKind = (kind: string) => first.filter((each) => each.kind === kind);

/** Paths of all fields of a value, as the pages of the kinds write them. */
const pathsOf = (value: unknown, path: string): readonly string[] => {
  if (Array.isArray(value)) return [path, ...value.flatMap((each) => pathsOf(each, `${path}[]`))];
  if (typeof value !== 'object' || value === null) return [path];
  return [
    path,
    ...Object.entries(value).flatMap(([name, each]) => pathsOf(each, `${path}.${name}`)),
  ];
};

describe.each(RELEASES)('objects that %s stored', (release) => {
  const objects = releasedObjects(release);

  it.each(objects.map((each) => [`${each.kind} ${each.metadata.name}`, each] as const))(
    'are read without a loss: %s',
    (_, object) => {
      // Some files were saved without the version that every answer of an API server has.
      const metadata = { resourceVersion: '1', ...object.metadata };
      const read = READERS[object.kind]?.({ ...object, metadata });
      const { spec, status } = object;
      // Only these are completed. A field that is added to a policy would be written back to it.
      if (['Incident', 'HealingAction'].includes(object.kind))
        expect(read).toMatchObject({ spec, ...(status && { status }) });
      else expect([read?.spec, read?.status]).toEqual([spec, status]);
    },
  );

  it('are of every kind that there was', () => {
    const kinds = releasedCrds(release).map(({ spec }) => spec.names.kind);
    const absent = UNUSED_KINDS[release] ?? [];
    expect(new Set([...objects.map(({ kind }) => kind), ...absent])).toEqual(new Set(kinds));
  });
});

describe('a stored object is completed', () => {
  const all = RELEASES.flatMap(releasedObjects).map((each) => ({
    ...each,
    metadata: { resourceVersion: '1', ...each.metadata },
  }));
  const statuses = all.flatMap((each) => readIncident(each)?.status ?? []);
  const actions = all.flatMap((each) => parseHealingAction(each) ?? []);

  it('with the outcome and the next step of an Incident', () => {
    expect(statuses.filter(({ state, outcome }) => state === 'Resolved' && !outcome)).toEqual([]);
    expect(statuses.filter(({ diagnosis }) => diagnosis && !diagnosis.nextStep)).toEqual([]);
  });

  it('with a doubt about an outcome that nobody recorded', () => {
    const stored = releasedObjects('81d9290').find(
      ({ status }) => status?.['state'] === 'Resolved' && !status['outcome'],
    )!;
    const metadata = { resourceVersion: '1', ...stored.metadata };
    expect(readIncident({ ...stored, metadata })?.status).toMatchObject({
      outcome: 'NoLongerObserved',
      outcomeDoubt: 'FixUnknown',
    });
  });

  it('with the reasons and the writes of a HealingAction', () => {
    expect(actions.filter(({ spec }) => spec.approvalReason && !spec.approvalCase)).toEqual([]);
    expect(actions.filter(({ status }) => status?.actedAt && !status.doneAt)).toEqual([]);
  });

  it('once, so that it is not written again and again', () => {
    for (const object of all) {
      const read = READERS[object.kind]!;
      const { spec, status } = read(object)!;
      expect(read({ ...object, spec, status })?.status).toEqual(status);
    }
  });
});

describe('objects of the first release', () => {
  it.each(releasedCrds('4ff5a61').map((crd) => [crd.spec.names.kind, crd] as const))(
    'have every field that there was: %s',
    (kind, crd) => {
      const { spec, status } = crd.spec.versions[0]!.schema.openAPIV3Schema.properties;
      const offered = [spec, status].flatMap((part, i) =>
        fieldRows(part as StructuralSchema, i === 0 ? 'spec' : 'status').map(({ path }) => path),
      );
      const used = new Set(
        ofKind(kind).flatMap((each) => [
          ...pathsOf(each.spec, 'spec'),
          ...pathsOf(each.status, 'status'),
        ]),
      );
      expect(offered.filter((path) => !used.has(path))).toEqual([]);
    },
  );

  it('ask the same detector the same question', () => {
    for (const object of ofKind('HealingPolicy')) {
      const policy = parseHealingPolicy(object)!;
      const asked = policy.spec.triggers.map(detectorOf);
      expect(asked).toEqual(policy.spec.triggers.map(({ detector }) => detector));
      // Nothing is filled in that was not there: written back, the object stays as it is.
      expect(healingPolicySpecSchema.parse(object.spec)).toEqual(object.spec);
    }
  });

  it('count in every limit as they did', () => {
    const counted = ofKind('HealingAction').map((object) => {
      const record = parseHealingAction(object)!;
      const { name, action, live, phase, lineageGeneration, actedAtMs } = summarise(record);
      return [name, action, live, phase, isOpen(record), lineageGeneration, actedAtMs];
    });
    expect(counted).toEqual([
      ['every-field', 'restart', true, 'Failed', false, 3, 1_797_561_559_000],
      ['leaks-e6pg25iqqmnfpwcinwgb', 'restart', true, 'Succeeded', false, 1, 1_797_561_918_996],
      ['leaks-pyt7w5jikx5z66uk655t', 'restart', true, 'Verifying', true, 2, 1_797_562_278_853],
      ['leaks-ti4awi2xye4jwqo53qnk', 'restart', true, 'Succeeded', false, 1, 1_797_562_056_184],
    ]);
  });
});
