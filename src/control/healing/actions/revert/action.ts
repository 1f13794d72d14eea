// SPDX-License-Identifier: Apache-2.0

import { readyReplicasIn } from '../../../../base/domain/healing.ts';
import { SCALERS } from '../../../../kubernetes/objects/replica-owner.ts';
import type { Action, RbacRule } from '../../action.ts';
import { placeOf } from './adapters.ts';
import { approvalReason } from './approval.ts';
import { guards } from './guards.ts';
import { settle, verify } from './outcome.ts';
import { type RevertParams, revertParams } from './params.ts';
import { predict, restarts } from './pods.ts';
import { preconditions } from './preconditions.ts';
import { intents, requestsWith, undoIntents, writtenObjects } from './requests.ts';

/** By the name in the chart value `revert.kinds`. Writing a ConfigMap can run code, and writing a Service redirects traffic. */
export const REVERT_RULES = {
  ConfigMap: { apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'create', 'patch'] },
  Service: { apiGroups: [''], resources: ['services'], verbs: ['get', 'create', 'patch'] },
  Deployment: { apiGroups: ['apps'], resources: ['deployments'], verbs: ['patch'] },
  StatefulSet: { apiGroups: ['apps'], resources: ['statefulsets'], verbs: ['patch'] },
} as const satisfies Readonly<Record<string, RbacRule>>;

/** Writes only values that the operator has read itself, and only into fields that still have the changed ones. */
export const revert: Action<'revert', RevertParams> = {
  id: 'revert',
  title: 'Restores the last version of a changed object with which its workload was healthy.',
  params: revertParams,
  rbac: [
    { apiGroups: ['homeostat.dev'], resources: ['incidents'], verbs: ['get'] },
    { apiGroups: [''], resources: ['pods/eviction'], verbs: ['create'] },
  ],
  rbacOnRequest: Object.values(REVERT_RULES),
  grantedBy: 'the values `revert.kinds` and `revert.namespaces`',
  reads: ({ ref }) => ({
    workload: placeOf(ref),
    autoscalers: { ...SCALERS[0].place, namespace: ref.namespace },
  }),
  approvalReason,
  guards,
  preconditions,
  resolve: (facts, denied) =>
    denied !== null && restarts(facts)
      ? { params: { ...facts.params, restartPods: false }, fallbackReason: denied }
      : { params: facts.params, fallbackReason: null },
  predict,
  intents,
  isIndependent: ({ verb }) => verb === 'restore',
  ownSpec: (facts) => {
    const { kind = '', name = '' } = facts.revert?.edits[0]?.object ?? {};
    const readyReplicas = readyReplicasIn({ pods: facts.peers, desiredReplicas: 0 });
    const digest = facts.revert?.digest ?? '';
    return { revert: { kind, name, objects: writtenObjects(facts), digest, readyReplicas } };
  },
  ...requestsWith([]),
  withValues: ({ edits }) => requestsWith(edits),
  settle,
  verify,
  undo: {
    reason: 'It is taken back if its new pods fail. An object that it has created again stays.',
    intents: undoIntents,
  },
};
