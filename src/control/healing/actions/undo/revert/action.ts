// SPDX-License-Identifier: Apache-2.0
/**
 * The action `revert`: undoes a deploy or an edit by returning its ConfigMaps, Services and workloads to their last
 * healthy versions. The planner calls `propose`, and the executor calls the other members.
 *
 * `scope.ts` finds what has to go back. `preconditions.ts` may refuse, and `approval.ts` and `alone.ts` say why an
 * approver is needed. `requests.ts` builds the writes, and `outcome.ts` judges the result. The values may be passwords,
 * so they are kept in the operator's Secret (`value-store.ts`) and never in the HealingAction.
 */

import { readyReplicasIn } from '../../../../../base/domain/actions/healing.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { SCALERS } from '../../../../../kubernetes/objects/replica-owner.ts';
import { bestEffort } from '../../../../gather/reads.ts';
import type { Action } from '../../../execute/action.ts';
import { verifyTrigger } from '../../../execute/rule/rule.ts';
import { dependencies } from '../dependencies.ts';
import { proposeForRule, undo } from '../propose.ts';
import { exchangedConfigMaps } from '../settings/settings.ts';
import { placeOf } from './adapters.ts';
import { whyNotAlone } from './alone.ts';
import { whyAsk } from './approval.ts';
import { writtenFields } from './fields.ts';
import { underGit } from './git.ts';
import { guards } from './guards.ts';
import { byHelm } from './helm-action.ts';
import { settle, verify } from './outcome.ts';
import { type RevertParams, revertParams } from './params.ts';
import {
  claims,
  editsOf,
  neededByPrevious,
  predict,
  pullsSameTags,
  restarts,
  templatesOf,
  undoOf,
  workloadsOf,
} from './pods.ts';
import { preconditions } from './preconditions.ts';
import {
  deployedIn,
  intents,
  replacedBy,
  requestsWith,
  undoIntents,
  writtenObjects,
} from './requests.ts';

type Revert = Action<'revert', RevertParams>;

/**
 * Falls back to a revert that restores the values but restarts no pod, if the dry run was denied and restarts are part
 * of it. Restoring a checksum annotation counts as a restart, since it changes the pod template.
 * @param denied why the API server denied the dry run; `null` before the first dry run
 */
const resolve: NonNullable<Revert['resolve']> = (facts, denied) => {
  const unchanged = { params: facts.params, fallbackReason: null };
  if (denied === null || facts.params.restartPods === false) return unchanged;
  const restartsPods =
    workloadsOf(facts).some(restarts) || editsOf(facts).some(({ checksums }) => checksums);
  if (!restartsPods) return unchanged;
  return { params: { ...facts.params, restartPods: false }, fallbackReason: denied };
};

/** Builds `spec.revert` of the HealingAction, which names objects and fields but has no values. */
const ownSpec: NonNullable<Revert['ownSpec']> = (facts) => {
  const objects = editsOf(facts).map(({ object }) => object);
  const suspect = objects.find((each) => facts.revert?.suspects?.includes(keyOf(each)));
  // The HealingAction names one main object: one that the diagnosis blames, or else the first that is written.
  const { kind = '', name = '' } = suspect ?? objects[0] ?? {};
  // Recorded so that `settle` can notice if the revert leaves fewer Ready pods than it found.
  const readyReplicas = readyReplicasIn({ pods: facts.peers, desiredReplicas: 0 });
  const digest = facts.revert?.digest ?? '';
  const fields = writtenFields(editsOf(facts), facts.revert?.key ?? '');
  const { manager, origin } = facts.revert?.deploy ?? {};
  return {
    revert: {
      kind,
      name,
      ...(manager && { deploy: { manager, ...(origin && { origin }) } }),
      ...(facts.revert?.takesBack && { takesBack: facts.revert.takesBack.name }),
      objects: writtenObjects(facts),
      fields,
      digest,
      readyReplicas,
    },
  };
};

/** Writes only values that the operator has read itself, and only into fields that still have the changed ones. */
const ownWrites: Revert = underGit({
  id: 'revert',
  ...undo,
  fits: 'The revision behind the first suspect change of an Incident, if it changed more than one pod template or the history cannot restore that.',
  proposeForRule,
  title:
    'Undoes a deploy or an edit: returns its objects to the last state that was healthy as a whole.',
  params: revertParams,
  rbac: [{ apiGroups: [''], resources: ['pods/eviction'], verbs: ['create'] }],
  // Writing a ConfigMap or a template can run code, and writing a Service or a route redirects traffic.
  rbacOnRequest: [
    { apiGroups: [''], resources: ['configmaps', 'services'], verbs: ['get', 'create', 'patch'] },
    {
      apiGroups: ['networking.k8s.io'],
      resources: ['ingresses'],
      verbs: ['get', 'create', 'patch'],
    },
    {
      apiGroups: ['gateway.networking.k8s.io'],
      resources: ['httproutes'],
      verbs: ['get', 'create', 'patch'],
    },
    {
      apiGroups: ['autoscaling'],
      resources: ['horizontalpodautoscalers'],
      verbs: ['get', 'patch'],
    },
    {
      apiGroups: ['apps'],
      resources: ['daemonsets', 'deployments', 'statefulsets'],
      verbs: ['patch'],
    },
    { apiGroups: ['argoproj.io'], resources: ['rollouts', 'rollouts/status'], verbs: ['patch'] },
    { apiGroups: ['homeostat.dev'], resources: ['incidents'], verbs: ['get'] },
  ],
  grantedBy: 'the values `revert.kinds` and `revert.namespaces`',
  reads: ({ ref }) => ({
    workload: placeOf(ref),
    autoscalers: { ...SCALERS[0].place, namespace: ref.namespace },
  }),
  dependencies: (facts) => ({
    // The ConfigMaps are read only to compare their settings, so the revert does not depend on these reads.
    ...bestEffort(dependencies(exchangedConfigMaps(templatesOf(facts)), facts)),
    ...dependencies(neededByPrevious(facts), facts),
  }),
  migrationLogsSince: (facts) => (editsOf(facts).length > 0 ? undoOf(facts).fromMs : null),
  claims,
  replaces: (facts) => (pullsSameTags(facts) ? 'ByRollout' : null),
  whyAsk,
  whyNotAlone,
  asRule: {
    effect: () => 'undoes a deploy',
    risks: whyAsk,
    verify: (check) => verify(check, verifyTrigger),
  },
  guards,
  preconditions,
  resolve,
  predict,
  intents,
  isIndependent: ({ verb }) => verb === 'restore',
  ownSpec,
  // The values are not known here. The executor loads them from the Secret, and gets the real requests from
  // `withValues`.
  ...requestsWith([]),
  withValues: (values) => ({
    ...requestsWith(values.edits),
    deployed: deployedIn(values),
    replaced: replacedBy(values),
  }),
  settle,
  verify,
  undo: {
    reason:
      'It is taken back if its new pods fail, or after approval if more requests do. An object that it has created again stays.',
    intents: undoIntents,
  },
});

export const revert: Revert = byHelm(ownWrites);
