// SPDX-License-Identifier: Apache-2.0
/**
 * What an Incident can be about, and the object that is created for it. Every name follows from what was found, so a
 * crash or a change of leader cannot open a second Incident for the same problem.
 */

import type { HealingPolicy } from '../../api/healing-policy.ts';
import { type Incident, REQUEST_CAUSES, type Violation } from '../../api/incident.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import { policyRefOf } from '../../api/policy-ref.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import { API_VERSION } from '../../api/scalars.ts';
import type { Diagnosis, PodFacts } from '../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { SHARD_LABEL } from '../../base/domain/cluster/shards.ts';
import { beganAtMs, subjectKey } from '../../base/domain/evidence/evidence.ts';
import { PLATFORM } from '../../base/domain/evidence/platform.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';

/** A trigger fires for one run of a container, or for a whole workload. */
interface TriggerFired {
  readonly kind: 'trigger';
  readonly policy: HealingPolicy;
  readonly diagnosis: Diagnosis;
  readonly restartCount: number;
  /** The workload that causes the symptom, if the Incident is about that one. */
  readonly cause?: WorkloadRef | undefined;
}

/** An InvariantSpec does not hold for a workload. */
interface InvariantViolated {
  readonly kind: 'invariant';
  readonly invariant: InvariantSpec;
  readonly workload: WorkloadRef;
  readonly since: string;
}

/** A quorum group has a fault, or an action on it waits for an approval. */
interface GroupProblem {
  readonly kind: 'group';
  readonly policy: HealingPolicy;
  readonly workload: WorkloadRef;
  readonly cause: string;
  readonly trigger: string | undefined;
  /** The last Incident of the same group and cause. */
  readonly previous: Violation | undefined;
}

/** The settings of `autoscale` wait for an approval. */
interface HoldAwaitsApproval {
  readonly kind: 'hold';
  readonly hold: ReplicaHold;
  /** The last Incident of the same ReplicaHold. */
  readonly previous: Violation | undefined;
}

/** An object of the platform, or of another operator, has a fault. */
interface ObjectFault {
  readonly kind: 'object';
  readonly policy: HealingPolicy;
  readonly object: WorkloadRef;
  readonly namespace: string;
  /** Each shard has its own Incident about a shared object. */
  readonly shard: string | undefined;
  /** The last Incident of the same object. */
  readonly previous: Violation | undefined;
}

/** Something that needs an Incident. */
export type Detection =
  TriggerFired | InvariantViolated | GroupProblem | HoldAwaitsApproval | ObjectFault;

const labelsOf = (policyUid: string, detector: string) => ({
  'homeostat.dev/policy-uid': policyUid,
  'homeostat.dev/detector': detector,
});

/** On an Incident about a cause for which no trigger fires: the workload whose symptom opened it. */
const SYMPTOM_LABEL = 'homeostat.dev/symptom-workload-uid';

/** Returns the uid of the workload whose symptom opened an Incident, and shows whether its problem lasts. */
export const symptomUidOf = ({ metadata, spec }: Incident): string =>
  metadata.labels?.[SYMPTOM_LABEL] ?? spec.subject.workload.uid;

const workloadOf = ({ apiVersion = '', kind = '', name = '', uid = '' }: Partial<WorkloadRef>) => ({
  apiVersion,
  kind,
  name,
  uid,
});

/** The symptom of a cause is in a pod of another workload, so one of its own is named, if it has any. */
const runOf = (
  { diagnosis: { subject }, restartCount, cause }: TriggerFired,
  causePod?: PodFacts,
) => {
  const worst = causePod?.containers.toSorted((a, b) => b.restartCount - a.restartCount)[0];
  const [pod, run] = cause
    ? [causePod, worst]
    : [subject.pod, { name: subject.container, restartCount }];
  if (!pod?.uid || run === undefined) return {};
  return {
    pod: { name: pod.name, uid: pod.uid },
    container: run.name,
    restartCount: run.restartCount,
  };
};

const forTrigger = (fired: TriggerFired, causePod?: PodFacts) => {
  const { policy, diagnosis, cause } = fired;
  const { subject, evidence, incident } = diagnosis;
  const policyRef = policyRefOf(policy);
  return {
    metadata: {
      name: incident,
      namespace: policy.metadata.namespace,
      labels: {
        ...labelsOf(policyRef.uid, evidence.detector),
        ...(cause && { [SYMPTOM_LABEL]: subjectKey(evidence) }),
      },
    },
    spec: {
      policyRef,
      detector: evidence.detector,
      trigger: evidence.trigger.trigger,
      ...(evidence.symptom !== undefined && { since: timeText(beganAtMs(evidence)) }),
      subject: {
        workload: workloadOf(cause ?? subject.workload ?? {}),
        ...runOf(fired, causePod),
      },
    },
  };
};

const forInvariant = ({ invariant, workload, since }: InvariantViolated) => {
  const { name, namespace, uid } = invariant.metadata;
  return {
    metadata: {
      name: hashName('InvariantViolated', [uid, workload.uid, since]),
      namespace,
      ownerReferences: [{ apiVersion: API_VERSION, kind: 'InvariantSpec', name, uid }],
    },
    spec: { invariantRef: { name, uid }, subject: { workload: workloadOf(workload) } },
  };
};

const forGroup = ({ policy, workload, cause, trigger, previous }: GroupProblem) => {
  const policyRef = policyRefOf(policy);
  return {
    metadata: {
      name: hashName(cause, [workload.uid, previous?.metadata.uid ?? '']),
      namespace: workload.namespace,
      labels: labelsOf(policyRef.uid, cause),
    },
    spec: {
      groupRef: { name: workload.name },
      policyRef,
      detector: cause,
      trigger,
      subject: { workload: workloadOf(workload) },
    },
  };
};

const forHold = ({ hold: { metadata, spec, status }, previous }: HoldAwaitsApproval) => {
  const { policyRef, workload } = spec;
  const detector = REQUEST_CAUSES.hold;
  return {
    metadata: {
      name: hashName(detector, [policyRef.uid, workload.uid, previous?.metadata.uid ?? '']),
      namespace: metadata.namespace,
      labels: labelsOf(policyRef.uid, detector),
    },
    spec: {
      holdRef: { name: metadata.name, ...(status?.firing && { firing: status.firing }) },
      policyRef,
      detector,
      subject: { workload },
    },
  };
};

const forObject = ({ policy, object, namespace, shard, previous }: ObjectFault) => {
  const policyRef = policyRefOf(policy);
  const objectRef = { kind: object.kind, namespace: object.namespace, name: object.name };
  const id = [object.apiVersion, ...Object.values(objectRef)];
  // Not every finding has read its object.
  const workload = workloadOf({ ...object, uid: object.uid || hashName('object', id) });
  return {
    metadata: {
      name: hashName(PLATFORM, [...id, shard ?? '', previous?.metadata.uid ?? '']),
      namespace,
      labels: { ...labelsOf(policyRef.uid, PLATFORM), ...(shard && { [SHARD_LABEL]: shard }) },
    },
    spec: { objectRef, policyRef, detector: PLATFORM, subject: { workload } },
  };
};

const contentOf = (detection: Detection, causePod?: PodFacts) => {
  switch (detection.kind) {
    case 'trigger':
      return forTrigger(detection, causePod);
    case 'invariant':
      return forInvariant(detection);
    case 'group':
      return forGroup(detection);
    case 'object':
      return forObject(detection);
    case 'hold':
      return forHold(detection);
  }
};

/** Builds the object to create. It has no status yet. */
export const newIncident = (detection: Detection, causePod?: PodFacts) => ({
  apiVersion: API_VERSION,
  kind: 'Incident',
  ...contentOf(detection, causePod),
});
