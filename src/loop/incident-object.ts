// SPDX-License-Identifier: Apache-2.0

import type { HealingPolicy } from '../api/healing-policy.ts';
import { policyRefOf } from '../api/policy-ref.ts';
import { API_VERSION } from '../api/scalars.ts';
import { beganAtMs } from '../domain/evidence.ts';
import type { Diagnosis } from '../domain/healing.ts';

/** Builds the Incident of one life of a container, or of one fault of a workload, as it is created. */
export const incidentObject = (
  policy: HealingPolicy,
  diagnosis: Diagnosis,
  restartCount: number,
) => {
  const { subject, evidence, incident } = diagnosis;
  const { apiVersion = '', kind = '', name = '', uid = '' } = subject.workload ?? {};
  const policyRef = policyRefOf(policy);
  return {
    apiVersion: API_VERSION,
    kind: 'Incident',
    metadata: {
      name: incident,
      namespace: policy.metadata.namespace,
      labels: {
        'homeostat.dev/policy-uid': policyRef.uid,
        'homeostat.dev/detector': evidence.detector,
      },
    },
    spec: {
      policyRef,
      detector: evidence.detector,
      trigger: evidence.trigger.trigger,
      ...(evidence.symptom !== undefined && { since: new Date(beganAtMs(evidence)).toISOString() }),
      subject: {
        workload: { apiVersion, kind, name, uid },
        pod: { name: subject.pod.name, uid: subject.pod.uid },
        container: subject.container,
        restartCount,
      },
    },
  };
};
