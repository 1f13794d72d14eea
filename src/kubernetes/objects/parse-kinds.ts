// SPDX-License-Identifier: Apache-2.0
/** Raw objects of our own kinds, checked against the schemas they were admitted by. */

import type { z } from 'zod';
import {
  type ClusterHealingPolicy,
  clusterPolicyStatusSchema,
  storedClusterPolicySpecSchema,
} from '../../api/cluster-healing-policy.ts';
import {
  type HealingAction,
  healingActionSpecSchema,
  healingActionStatusSchema,
} from '../../api/healing-action.ts';
import {
  type HealingApproval,
  healingApprovalSpecSchema,
  healingApprovalStatusSchema,
} from '../../api/healing-approval.ts';
import {
  type HealingPolicy,
  healingPolicyStatusSchema,
  storedPolicySpecSchema,
} from '../../api/healing-policy.ts';
import {
  type HealingProposal,
  healingProposalSpecSchema,
  healingProposalStatusSchema,
} from '../../api/healing-proposal.ts';
import {
  type InvariantSpec,
  invariantStatusSchema,
  storedInvariantSpecSchema,
} from '../../api/invariant-spec.ts';
import {
  type QuorumGroup,
  quorumGroupSpecSchema,
  quorumGroupStatusSchema,
} from '../../api/quorum-group.ts';
import {
  type ReleaseVerdict,
  releaseVerdictSpecSchema,
  releaseVerdictStatusSchema,
} from '../../api/release-verdict.ts';
import {
  type ReplicaHold,
  replicaHoldSpecSchema,
  replicaHoldStatusSchema,
} from '../../api/replica-hold.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import { type TrackRecord, trackRecordStatusSchema } from '../../api/track-record.ts';
import type { ConditionReason } from '../../base/domain/reasons/status.ts';
import { completeHealingAction } from './complete.ts';
import { at, countAt, textAt, textsAt } from './raw-json.ts';

/** Reads `metadata` of an object that may have no namespace; `null` when name, uid or resourceVersion is missing. */
const parseAnyMeta = (raw: unknown): ObjectMeta | null => {
  const meta = at(raw, 'metadata');
  const [name, namespace, uid, resourceVersion] = [
    textAt(meta, 'name'),
    textAt(meta, 'namespace'),
    textAt(meta, 'uid'),
    textAt(meta, 'resourceVersion'),
  ];
  if ([name, uid, resourceVersion].includes('')) return null;
  const deletionTimestamp = textAt(meta, 'deletionTimestamp');
  return {
    name,
    namespace,
    uid,
    resourceVersion,
    generation: countAt(meta, 0, 'generation'),
    creationTimestamp: textAt(meta, 'creationTimestamp'),
    ...(deletionTimestamp === '' ? {} : { deletionTimestamp }),
    labels: textsAt(meta, 'labels'),
    annotations: textsAt(meta, 'annotations'),
  };
};

/** Reads `metadata`; `null` when name, namespace, uid or resourceVersion is missing. */
export const parseMeta = (raw: unknown): ObjectMeta | null => {
  const metadata = parseAnyMeta(raw);
  return metadata?.namespace === '' ? null : metadata;
};

/** Reads an object of one kind; `null` when its spec, or a status that it has, does not fit. */
export const parseObject = <Spec, Status>(
  raw: unknown,
  specSchema: z.ZodType<Spec>,
  statusSchema: z.ZodType<Status>,
) => {
  const metadata = parseMeta(raw);
  const spec = specSchema.safeParse(at(raw, 'spec'));
  if (metadata === null || !spec.success) return null;
  const object: { metadata: ObjectMeta; spec: Spec; status?: Status } = {
    metadata,
    spec: spec.data,
  };
  if (at(raw, 'status') === undefined) return object;
  const status = statusSchema.safeParse(at(raw, 'status'));
  return status.success ? { ...object, status: status.data } : null;
};

/** Reads a HealingAction; `null` when it is none, or of a version with phases unknown to us. */
export const parseHealingAction = (raw: unknown): HealingAction | null => {
  const action = parseObject(raw, healingActionSpecSchema, healingActionStatusSchema);
  return action && completeHealingAction(action);
};

export const parseHealingProposal = (raw: unknown): HealingProposal | null =>
  parseObject(raw, healingProposalSpecSchema, healingProposalStatusSchema);

/** Reads a HealingApproval; `null` when it is none. */
export const parseHealingApproval = (raw: unknown): HealingApproval | null => {
  const metadata = parseMeta(raw);
  const spec = healingApprovalSpecSchema.safeParse(at(raw, 'spec'));
  if (metadata === null || !spec.success) return null;
  const status = healingApprovalStatusSchema.safeParse(at(raw, 'status'));
  return { metadata, spec: spec.data, ...(status.success ? { status: status.data } : {}) };
};

/** A policy object whose spec does not hold together. */
export interface FaultyPolicy {
  /** The namespace of a ClusterHealingPolicy is empty. */
  readonly metadata: ObjectMeta;
  /** Its status as it stands there. */
  readonly rawStatus: unknown;
  /** What does not hold together, for people. */
  readonly message: string;
  /** Reason of its condition `Ready`; `Invalid` when missing. */
  readonly reason?: ConditionReason;
}

/** Says what of a policy of either kind does not hold together; `null`: it does, or it is no object. */
export const faultyPolicy = (raw: unknown): FaultyPolicy | null => {
  const metadata = parseAnyMeta(raw);
  if (metadata === null) return null;
  const schema = metadata.namespace === '' ? storedClusterPolicySpecSchema : storedPolicySpecSchema;
  const { error } = schema.safeParse(at(raw, 'spec'));
  if (error === undefined) return null;
  const [first] = error.issues;
  const path = ['spec', ...(first?.path ?? [])].map(String).join('.');
  const message = `${path}: ${first?.message ?? 'cannot be read'}`;
  return { metadata, rawStatus: at(raw, 'status'), message };
};

/** Reads a HealingPolicy with its defaults filled in; `null` when it does not hold together. */
export const parseHealingPolicy = (raw: unknown): HealingPolicy | null => {
  const metadata = parseMeta(raw);
  const spec = storedPolicySpecSchema.safeParse(at(raw, 'spec'));
  if (metadata === null || !spec.success) return null;
  const status = healingPolicyStatusSchema.safeParse(at(raw, 'status') ?? {});
  return { metadata, spec: spec.data, ...(status.success ? { status: status.data } : {}) };
};

/** Reads a ClusterHealingPolicy with its defaults filled in; `null` when it does not hold together. */
export const parseClusterHealingPolicy = (raw: unknown): ClusterHealingPolicy | null => {
  const metadata = parseAnyMeta(raw);
  const spec = storedClusterPolicySpecSchema.safeParse(at(raw, 'spec'));
  if (metadata === null || !spec.success) return null;
  const status = clusterPolicyStatusSchema.safeParse(at(raw, 'status') ?? {});
  return { metadata, spec: spec.data, ...(status.success ? { status: status.data } : {}) };
};

/** Reads an InvariantSpec with its defaults filled in; `null` when it does not hold together. */
export const parseInvariantSpec = (raw: unknown): InvariantSpec | null => {
  const metadata = parseMeta(raw);
  const spec = storedInvariantSpecSchema.safeParse(at(raw, 'spec'));
  if (metadata === null || !spec.success) return null;
  const status = invariantStatusSchema.safeParse(at(raw, 'status') ?? {});
  return { metadata, spec: spec.data, ...(status.success ? { status: status.data } : {}) };
};

/** Reads a ReplicaHold; `null` when it is none, or of a version with phases unknown to us. */
export const parseReplicaHold = (raw: unknown): ReplicaHold | null =>
  parseObject(raw, replicaHoldSpecSchema, replicaHoldStatusSchema);

/** Reads a QuorumGroup; `null` when it is none, or of a version with words unknown to us. */
export const parseQuorumGroup = (raw: unknown): QuorumGroup | null =>
  parseObject(raw, quorumGroupSpecSchema, quorumGroupStatusSchema);

/** Reads a ReleaseVerdict; `null` when it is none. A status that cannot be read counts as empty. */
export const parseReleaseVerdict = (raw: unknown): ReleaseVerdict | null => {
  const metadata = parseMeta(raw);
  const spec = releaseVerdictSpecSchema.safeParse(at(raw, 'spec'));
  if (metadata === null || !spec.success) return null;
  const status = releaseVerdictStatusSchema.safeParse(at(raw, 'status')).data ?? {};
  return { metadata, spec: spec.data, status };
};

/** Reads a TrackRecord; `null` when it is none, or its totals cannot be read. */
export const parseTrackRecord = (raw: unknown): TrackRecord | null => {
  const metadata = parseMeta(raw);
  const status = trackRecordStatusSchema.safeParse(at(raw, 'status') ?? {});
  return metadata !== null && status.success ? { metadata, status: status.data } : null;
};
