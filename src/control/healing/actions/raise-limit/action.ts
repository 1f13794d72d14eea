// SPDX-License-Identifier: Apache-2.0
/**
 * The action `raiseLimit` gives a container more memory or CPU. Unlike `resize`, which only gains time against a leak,
 * it is meant as the cure. The planner calls propose.ts; the executor calls the rest of this action.
 *
 * method.ts chooses one of two methods. InPlace (in-place.ts) is a trial: one pod is resized, and the others only if
 * that helps. Template (template.ts) changes the pod template, and then hands the changed fields back to their
 * previous field manager. Both set the limit back if it does not help.
 */

import {
  collectionOf,
  isUndoneByAbort,
  WORKLOAD_KINDS,
} from '../../../../base/domain/cluster/workload-kinds.ts';
import { claimsOfWorkload } from '../../../../kubernetes/objects/claims.ts';
import { eviction } from '../../../change/eviction.ts';
import { templateOf } from '../../diagnose/limits/edit.ts';
import { CORE, changesTemplate, dependencies, reads } from '../../diagnose/limits/target.ts';
import type { Action } from '../../execute/action.ts';
import { handBackRequest, probeHandBack } from '../../execute/shared/rollout/hand-back.ts';
import { evictedBy, guardedPatch, probeEviction } from '../../execute/shared/writes.ts';
import { whyAsk, whyNotAlone } from './approval.ts';
import { firstResize } from './in-place.ts';
import { resolve } from './method.ts';
import { settle, trial, verify } from './outcome.ts';
import { nodeEventReads } from './own-limit.ts';
import { type Params, raiseLimitParams } from './params.ts';
import { preconditions } from './preconditions.ts';
import { proposal } from './propose.ts';
import { asRule } from './rule.ts';
import { raisedLimit } from './size.ts';
import { asStored, predictRollout, probePatch, templateIntents, templateUndo } from './template.ts';

export const raiseLimit: Action<'raiseLimit', Params> = {
  id: 'raiseLimit',
  ...proposal,
  title: 'Tries a higher memory or CPU limit on one pod, or else in the pod template.',
  params: raiseLimitParams,
  rbac: [
    { apiGroups: [''], resources: ['pods/resize'], verbs: ['patch'] },
    { apiGroups: [''], resources: ['pods/eviction'], verbs: ['create'] },
    { apiGroups: [''], resources: ['limitranges', 'resourcequotas'], verbs: ['list'] },
  ],
  rbacOnRequest: [
    {
      apiGroups: ['apps'],
      // Argo Rollouts are left out, because their template is never changed (see `whyNotTemplate`).
      resources: WORKLOAD_KINDS.flatMap(({ kind, resource }) =>
        isUndoneByAbort(kind) ? [] : resource,
      ),
      verbs: ['patch'],
    },
  ],
  grantedBy: '`--reuse-values --set rbac.rollback=true`',
  reads,
  dependencies: (facts) => ({ ...dependencies(facts), ...nodeEventReads(facts) }),
  claims: (facts) => {
    const raw = facts.read?.['workload'];
    return changesTemplate(facts)
      ? claimsOfWorkload(raw, templateOf(raw), facts.workload.desiredReplicas)
      : [];
  },
  replaces: (facts) => (changesTemplate(facts) ? 'ByRollout' : null),
  whyAsk,
  whyNotAlone,
  asRule,
  guards: {
    ...trial.guards,
    othersWishes: {
      exempt: 'because a resize evicts no pod, and rollouts ignore these annotations',
    },
    corroborated: { exempt: 'because it asks for approval unless the kubelet reports OOM kills' },
    notInhibited: 'applies',
  },
  preconditions,
  resolve,
  predict: (facts) => {
    const present = { pods: facts.peers, desiredReplicas: facts.workload.desiredReplicas };
    // A resize in place stops no pod, so the state after it is the present one.
    return changesTemplate(facts) ? predictRollout(facts) : [present, present];
  },
  intents: (facts) => (changesTemplate(facts) ? templateIntents(facts) : firstResize(facts)),
  ownSpec: (facts) => ({ raisedLimit: raisedLimit(facts) }),
  request: (intent, { namespace, workload }, sending) => {
    const pod = { namespace, name: evictedBy(intent) };
    if (intent.verb === 'evict') return eviction(pod, sending);
    if (intent.verb === 'resize')
      return guardedPatch(
        { ...CORE, resource: 'pods', subresource: 'resize', ...pod },
        intent,
        sending,
      );
    const place = { ...collectionOf(workload.kind), namespace, name: workload.name };
    const stored = asStored(intent, sending.object);
    if (intent.verb === 'handBack') return handBackRequest(place, stored, sending);
    return guardedPatch(place, stored, sending);
  },
  probe: (intent, object) => {
    if (intent.verb === 'evict') return probeEviction(intent, object);
    if (intent.verb === 'handBack') return probeHandBack(intent, object);
    return probePatch(intent, object);
  },
  settle,
  verify,
  undo: {
    reason: 'A limit that has helped stays. One that has not is set back.',
    intents: (facts) => (changesTemplate(facts) ? templateUndo(facts) : []),
  },
};
