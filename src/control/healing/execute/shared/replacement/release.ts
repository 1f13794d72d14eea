// SPDX-License-Identifier: Apache-2.0
/**
 * Releases a pod from its ReplicaSet, which then creates a replacement, and gives it back.
 *
 * One patch removes the label that the ReplicaSet selects by, makes the Deployment the pod's owner, and saves the
 * previous values in an annotation. Services therefore still route to the pod, it is deleted with its Deployment,
 * and a drain, an autoscaler or a GitOps tool finds an owner. The annotation explains the state to users and to
 * the next leader.
 *
 * A pod of an Argo Rollout keeps its labels, because its Services select by the hash. The new owner is enough.
 */
import type { Controller, PodFacts } from '../../../../../base/domain/actions/healing.ts';
import { RELEASED } from '../../../../../base/domain/cluster/marks.ts';
import { parseJson } from '../../../../../base/domain/runtime/json.ts';
import { ARGO_HASH } from '../../../../../kubernetes/objects/argo-rollout.ts';
import { at, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts, Intent, ProbeResult } from '../../action.ts';
import { HASH } from './surge.ts';

const LABEL = `/metadata/labels/${HASH}`;
const OWNER = '/metadata/ownerReferences/0';
const ANNOTATIONS = '/metadata/annotations';
/** In a JSON pointer, `~1` stands for a slash. */
const ANNOTATION = `${ANNOTATIONS}/${RELEASED.replace('/', '~1')}`;

/** The content of the annotation on a released pod. */
export interface ReleaseAnnotation {
  /** Name of the record, in the pod's namespace. */
  readonly record: string;
  /** The deadline for evicting the pod or giving it back. */
  readonly until: string;
  /** The previous label value and owner. */
  readonly hash: string;
  readonly owner: Controller;
  /** The pod may be evicted only once its replacement has done better. */
  readonly isTrial?: true;
  /** The pod may run on beside its Ready replacement, to show whether its memory levels off. */
  readonly mayStay?: true;
}

/** Parses the annotation; `null` if the pod is not released or the annotation is corrupt. */
export const releaseAnnotationOf = ({
  annotations,
}: Pick<PodFacts, 'annotations'>): ReleaseAnnotation | null => {
  const annotation = parseJson(annotations[RELEASED]);
  const isValid = textAt(annotation, 'hash') !== '' && textAt(annotation, 'owner', 'uid') !== '';
  return isValid ? (annotation as ReleaseAnnotation) : null;
};

/** True for a pod of an Argo Rollout, whose hash label is never removed. */
const keepsLabels = ({ labels }: PodFacts, hash: string): boolean => labels[ARGO_HASH] === hash;

const ownerReference = ({ apiVersion, kind, name, uid }: Controller) => ({
  apiVersion,
  kind,
  name,
  uid,
  controller: true,
});

const intent = (
  { namespace, name, uid, resourceVersion }: PodFacts,
  verb: string,
  operations: readonly object[],
): Intent => ({
  seq: 0,
  verb,
  path: `/api/v1/namespaces/${namespace}/pods/${name}`,
  preconditions: { uid, resourceVersion },
  body: JSON.stringify(operations),
});

/** The write that takes the target out of its ReplicaSet. */
export const release = (
  {
    target,
    workload,
    record,
    trial,
  }: Pick<ActionFacts, 'target' | 'workload' | 'record' | 'trial'>,
  mayStay = false,
): Intent => {
  const hash = target.labels[HASH] ?? target.templateHash;
  const owner = target.controller as Controller;
  const until = new Date(record.untilMs).toISOString();
  const text = JSON.stringify({
    record: record.name,
    until,
    hash,
    owner,
    ...(trial && { isTrial: true }),
    ...(mayStay && { mayStay }),
  } satisfies ReleaseAnnotation);
  const hasAnnotations = Object.keys(target.annotations).length > 0;
  const removeLabel = [
    { op: 'test', path: LABEL, value: hash },
    { op: 'remove', path: LABEL },
  ];
  const annotate = hasAnnotations
    ? [{ op: 'add', path: ANNOTATION, value: text }]
    : [
        // Adding the whole map would overwrite an annotation that was added meanwhile. The test against `null`
        // passes only while the pod still has no annotations.
        { op: 'test', path: ANNOTATIONS, value: null },
        { op: 'add', path: ANNOTATIONS, value: { [RELEASED]: text } },
      ];
  return intent(target, 'release', [
    ...(keepsLabels(target, hash) ? [] : removeLabel),
    { op: 'test', path: `${OWNER}/uid`, value: owner.uid },
    { op: 'replace', path: OWNER, value: ownerReference(workload.ref) },
    ...annotate,
  ]);
};

/** The write that returns a pod to its ReplicaSet, restoring the label and the owner. */
export const giveBack = (
  target: PodFacts,
  { hash, owner }: Pick<ReleaseAnnotation, 'hash' | 'owner'>,
): Intent =>
  intent(target, 'giveBack', [
    ...(keepsLabels(target, hash) ? [] : [{ op: 'add', path: LABEL, value: hash }]),
    { op: 'replace', path: OWNER, value: ownerReference(owner) },
    { op: 'remove', path: ANNOTATION },
  ]);

/** A release has taken effect if the pod has the annotation, and a `giveBack` if it no longer has it. */
export const probeRelease = ({ verb, preconditions }: Intent, pod: unknown): ProbeResult => {
  // A pod that no longer exists was not released; the guards report that.
  if (textAt(pod, 'metadata', 'uid') !== preconditions.uid) return 'notDone';
  const isReleased = at(pod, 'metadata', 'annotations', RELEASED) !== undefined;
  return isReleased === (verb === 'release') ? 'done' : 'notDone';
};
