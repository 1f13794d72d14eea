// SPDX-License-Identifier: Apache-2.0
import { collectionOf } from '../../../domain/workload-kinds.ts';
import { textAt } from '../../../objects/raw-json.ts';
import type { ActFacts, Action, Intent } from '../../action.ts';
import { checkSymptom } from '../../symptom-check.ts';
import { evict, eviction, guardedPatch, probeEviction } from '../../writes.ts';
import { predict, settle } from './course.ts';
import { type Change, hasChange } from './difference.ts';
import { guards, type RollbackParams, rollbackParams } from './guards.ts';
import { reads, wayBack } from './revisions.ts';

/** What a record has room for beside the patch. */
const MAX_EVICTIONS = 7;

const intents = (facts: ActFacts): readonly Intent[] => {
  const way = wayBack(facts);
  if (typeof way === 'string') return [];
  const { kind, namespace, name, uid } = facts.workload.ref;
  const { group, version, resource } = collectionOf(kind);
  const path = `/apis/${group}/${version}/namespaces/${namespace}/${resource}/${name}`;
  const patch = {
    seq: 0,
    ...(kind === 'Rollout' ? { verb: 'abort', path: `${path}/status` } : { verb: 'revert', path }),
    preconditions: { uid, resourceVersion: textAt(way.raw, 'metadata', 'resourceVersion') },
    body: JSON.stringify(way.changes),
  };
  if (kind !== 'StatefulSet') return [patch];
  // A StatefulSet waits for ever for a pod that is not Ready, also when its template is mended (kubernetes#67250).
  const stuck = facts.peers.filter(
    ({ ready, deleting, templateHash }) => !ready && !deleting && templateHash === way.from.hash,
  );
  return [
    patch,
    ...stuck.slice(0, MAX_EVICTIONS).map((target, index) => evict({ target }, index + 1)),
  ];
};

/**
 * Takes a release back as `kubectl rollout undo` does: the workload's own controller replaces the pods, by its own
 * strategy. That there was a release, and when, is the word of the API server and not of telemetry.
 */
export const rollback: Action<'rollback', RollbackParams> = {
  id: 'rollback',
  title: 'Returns a workload to the template that it had before a bad rollout.',
  effect: 'once',
  params: rollbackParams,
  rbac: [
    { apiGroups: ['apps'], resources: ['controllerrevisions', 'replicasets'], verbs: ['list'] },
    { apiGroups: ['argoproj.io'], resources: ['rollouts'], verbs: ['get', 'list', 'watch'] },
    { apiGroups: [''], resources: ['pods/eviction'], verbs: ['create'] },
  ],
  // Who may write a template may run anything under any account of the namespace.
  rbacOnRequest: [
    { apiGroups: ['apps'], resources: ['deployments', 'statefulsets'], verbs: ['patch'] },
    { apiGroups: ['argoproj.io'], resources: ['rollouts/status'], verbs: ['patch'] },
  ],
  reads,
  guards,
  predict,
  intents,
  request: (intent, { namespace, workload: { kind, name } }, sending) => {
    if (intent.verb === 'evict')
      return eviction({ namespace, name: intent.path.split('/').at(-2) ?? '' }, sending);
    const place = { ...collectionOf(kind), namespace, name };
    return guardedPatch(
      intent.verb === 'abort' ? { ...place, subresource: 'status' } : place,
      intent,
      sending,
    );
  },
  probe: (intent, object) => {
    if (intent.verb === 'evict') return probeEviction(intent, object);
    const changes: readonly Change[] = JSON.parse(intent.body ?? '[]');
    const isSame = textAt(object, 'metadata', 'uid') === intent.preconditions.uid;
    return isSame && changes.every((change) => hasChange(object, change)) ? 'done' : 'notDone';
  },
  settle,
  verify: checkSymptom,
  undo: {
    reason:
      'A release under suspicion is put back only by a person; it stays in the history of the workload.',
  },
};
