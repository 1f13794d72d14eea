// SPDX-License-Identifier: Apache-2.0
/**
 * Works out what a revert does to the pods of each of its workloads: whether they are restarted, get their previous
 * template, or are scaled. Most functions take the facts of one workload; `workloadsOf` lists those of all.
 */

import {
  MAX_PODS_TO_COME,
  type PodFacts,
  type PredictedState,
  serves,
} from '../../../../../base/domain/actions/healing.ts';
import type { ObservedChange } from '../../../../../base/domain/diagnosis/change.ts';
import { isDuring } from '../../../../../base/domain/diagnosis/deploy.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { claimsOfWorkload } from '../../../../../kubernetes/objects/claims.ts';
import { releaseTraits } from '../../../../../kubernetes/objects/job-facts.ts';
import { unavailable } from '../../../../../kubernetes/objects/max-unavailable.ts';
import { controllerOf } from '../../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { Templates, Undo } from '../../../diagnose/release/undo.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import { replacementOf } from '../../../execute/shared/writes.ts';
import { onlyOfPrevious } from '../dependencies.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { isTemplateField, type ObjectEdit, withValues } from './edits.ts';
import type { RevertParams } from './params.ts';
import { IN_A_ROW_MS } from './scope.ts';

export type RevertInput = ActionFacts<RevertParams>;

/** The restarts after which a pod counts as crashing. A single exit may be due to a dependency that was not up yet. */
export const MIN_CRASHES = 2;

/** Returns the facts of each workload of the revert. All use the parameters that were resolved for the first. */
export const workloadsOf = (facts: RevertInput): readonly RevertInput[] => [
  facts,
  ...(facts.others ?? []).map((each) => ({ ...each, params: facts.params })),
];

const editsWorkload = ({ object }: ObjectEdit, { workload }: ActionFacts): boolean =>
  keyOf(object) === keyOf(workload.ref);

/** Whether the revert may replace the pods of this workload merely to have them read a ConfigMap again. */
const mayReplace = ({ params, isQuorumGroup, workload, read }: ActionFacts): boolean =>
  at(params, 'restartPods') !== false &&
  isQuorumGroup !== true &&
  workload.update.mode === 'Rolling' &&
  workload.argo?.workloadRef === undefined &&
  controllerOf(at(read, 'workload')) === null;

/**
 * Whether an Argo Rollout may be promoted after the revert. A promotion skips the remaining steps, so an update that is
 * running or aborted allows one only if the revert replaces its template.
 */
export const mayPromote = (facts: ActionFacts): boolean =>
  !(facts.workload.argo?.isUpdating || facts.workload.update.isAborted) ||
  editsOf(facts).some(
    (each) => editsWorkload(each, facts) && !each.checksums && each.fields.some(isTemplateField),
  );

/**
 * Returns the edits to write. Restoring a checksum replaces pods, so where a restart is not allowed, such an edit is
 * reduced to its replicas, or dropped if it has none.
 */
export const editsOf = (facts: ActionFacts): readonly ObjectEdit[] =>
  (facts.revert?.edits ?? []).flatMap((edit) => {
    if (edit.checksums === undefined) return edit;
    const edited = [facts, ...(facts.others ?? [])].find((each) => editsWorkload(edit, each));
    if (edited === undefined || mayReplace({ ...edited, params: facts.params })) return edit;
    const fields = edit.fields.filter(({ path }) => path[1] === 'replicas');
    return fields.length === 0 ? [] : { ...edit, fields };
  });

/** The object of an edit as it is now; `null` if it does not exist. */
export const liveOf = ({ revert }: ActionFacts, { object }: ObjectEdit): unknown =>
  revert?.live[revert.edits.findIndex((each) => keyOf(each.object) === keyOf(object))];

const workloadFields = (facts: ActionFacts) =>
  editsOf(facts).find((each) => editsWorkload(each, facts))?.fields ?? [];

export const restoresTemplate = (facts: RevertInput): boolean =>
  workloadFields(facts).some(isTemplateField) ||
  undoneByHelm(facts).some(({ kind }) => kind === 'Template');

/** Returns the workload's present template as `from`, and the one that it has after the revert as `to`. */
export const templatesOf = (facts: RevertInput): Templates => {
  const raw = at(facts.read, 'workload');
  return {
    from: at(raw, 'spec', 'template'),
    to: at(withValues(raw, workloadFields(facts), 'healthy'), 'spec', 'template'),
  };
};

/** Returns the template with the images that it had before a change. */
const withPreviousImages = (template: unknown, { fields }: ObservedChange): unknown => {
  const containers = (field: string) =>
    listAt(template, 'spec', field).map((each) => {
      const path = `.${field}[${textAt(each, 'name')}].image`;
      const image = fields.find((one) => one.path.endsWith(path))?.from ?? at(each, 'image');
      return { ...Object(each), image };
    });
  const spec = {
    ...Object(at(template, 'spec')),
    containers: containers('containers'),
    initContainers: containers('initContainers'),
  };
  return { ...Object(template), spec };
};

/**
 * Reconstructs the templates between the healthy one and the present one, newest first. Only their images are exact,
 * since the change log has no other values.
 */
const skippedOf = (facts: RevertInput): NonNullable<Undo['skipped']> => {
  const changes = (facts.deploy?.changes ?? [])
    .filter(({ kind }) => kind === 'Template')
    .toReversed();
  const templates = templatesOf(facts);
  const healthyImages = releaseTraits(null, templates.to).images;
  const hasHealthyImages = (template: unknown): boolean =>
    healthyImages.every((each) => releaseTraits(null, template).images.includes(each));
  if (hasHealthyImages(templates.from)) return [];
  const sinceMs = Math.min(...editsOf(facts).map(({ atMs }) => atMs)) - IN_A_ROW_MS;
  const skipped = [];
  let { from } = templates;
  for (const [index, change] of changes.entries()) {
    from = withPreviousImages(from, change);
    // `from` is now the template before `change`, which came with the next older change.
    const fromMs = changes[index + 1]?.atMs ?? 0;
    // Stop at a template that is too old to be part of this revert, or at the healthy one.
    if (fromMs < sinceMs || hasHealthyImages(from)) break;
    skipped.push({ from, fromMs, untilMs: change.atMs });
  }
  return skipped;
};

/** Describes the templates and pods of one workload, for the checks on data and limits. */
export const undoOf = (facts: RevertInput): Undo => {
  const editedMs = editsOf(facts).map(({ atMs }) => atMs);
  // A deploy that has changed only a Secret has no edits.
  const fromMs = Math.min(
    ...(editedMs.length > 0 ? editedMs : [facts.revert?.deploy?.fromMs ?? Infinity]),
  );
  const previous = facts.deploy?.changes.findLast(
    ({ kind, atMs }) => kind === 'Template' && atMs < fromMs - ROUNDING_MS,
  );
  // The templates that pods had before the first undone change. A pod of any other template is new.
  const olderHashes = new Set(
    facts.peers
      .filter((pod) => pod.createdAtMs <= fromMs - ROUNDING_MS)
      .map((pod) => pod.templateHash),
  );
  return {
    ...facts,
    ...templatesOf(facts),
    raw: at(facts.read, 'workload'),
    fromMs,
    skipped: skippedOf(facts),
    previousMs: previous?.atMs ?? 0,
    isNew: ({ templateHash }) => !olderHashes.has(templateHash),
  };
};

/** The objects that only the previous template needs, and that the revert does not restore. */
export const neededByPrevious = (facts: RevertInput) =>
  onlyOfPrevious(templatesOf(facts)).filter((each) =>
    editsOf(facts).every(({ object }) => keyOf(object) !== keyOf(each)),
  );

/**
 * Whether a container of the pod has started since `ms`. One that is not running counts too, because it reads its
 * configuration at every attempt.
 */
export const hasStartedSince = ({ containers }: PodFacts, ms: number): boolean =>
  containers.some(({ startedAtMs }) => (startedAtMs ?? Infinity) > ms - ROUNDING_MS);

/** The changes to this workload that Helm takes back, some of which have no edit. None if Homeostat writes. */
export const undoneByHelm = ({ revert, deploy: seen, workload }: RevertInput) => {
  const { helm, deploy, helmChanges = [] } = revert ?? {};
  if (helm === undefined || deploy === undefined) return [];
  const own = keyOf(workload.ref);
  return [
    ...helmChanges.filter(({ readers }) => readers.includes(own)),
    ...(seen?.changes ?? [])
      .filter((each) => isDuring(each, deploy) && [deploy.manager, ''].includes(each.manager))
      // A changed Secret is seen late, so all are dated by their deploy.
      .map(({ kind, object }) => ({ kind, object, atMs: deploy.fromMs, readers: [own] })),
  ];
};

/** Lists the ConfigMaps and Secrets that go back. */
const settingsOf = (facts: RevertInput) =>
  [...editsOf(facts), ...undoneByHelm(facts)].filter(({ object }) =>
    ['ConfigMap', 'Secret'].includes(object.kind),
  );

/**
 * Whether pods that have started with an edited ConfigMap would keep running after the revert. Pods that started before
 * the edit need no restart: either they never read it, or they reload the file and so notice the revert too.
 */
export const needsRestart = (facts: RevertInput): boolean =>
  settingsOf(facts).some(({ atMs, readers }) => {
    if (readers?.includes(keyOf(facts.workload.ref)) === false) return false;
    const pods = facts.peers.filter(({ deleting }) => !deleting);
    const hashesWithEdit = new Set(
      pods.filter((pod) => hasStartedSince(pod, atMs)).map((pod) => pod.templateHash),
    );
    if (hashesWithEdit.size === 0) return false;
    // Restoring the template replaces the new pods anyway, but keeps the pods of the previous template. Some of these
    // have read the edit if pods of several templates have, or if the template of a pod from before the edit has.
    return (
      !restoresTemplate(facts) ||
      hashesWithEdit.size > 1 ||
      pods.some(
        (pod) => pod.createdAtMs <= atMs - ROUNDING_MS && hashesWithEdit.has(pod.templateHash),
      )
    );
  });

/** Whether Homeostat restarts the workload: it needs a restart, and one is allowed. */
export const restarts = (facts: RevertInput): boolean =>
  needsRestart(facts) && mayReplace(facts) && mayPromote(facts);

const isOnDelete = ({ workload }: RevertInput): boolean => workload.update.mode === 'OnDelete';

/** Whether a rollout follows. */
export const replacesPods = (facts: RevertInput): boolean =>
  restarts(facts) || (restoresTemplate(facts) && !isOnDelete(facts));

/** Whether the pods need the undo, but only those that fail to start are replaced. */
export const evictsStuckPods = (facts: RevertInput): boolean =>
  isOnDelete(facts) && (restoresTemplate(facts) || needsRestart(facts));

/** Whether pods are replaced by pods with the same image tags. */
export const pullsSameTags = (facts: RevertInput): boolean => {
  const { from, to } = templatesOf(facts);
  return (
    (replacesPods(facts) || evictsStuckPods(facts)) &&
    releaseTraits(null, from).images.join() === releaseTraits(null, to).images.join()
  );
};

/** Returns the field `spec.replicas`, if the revert restores it. */
export const scalingOf = (facts: RevertInput) =>
  workloadFields(facts).find(({ path }) => path[1] === 'replicas');

/** Returns the volume claims of the pods that would start. A restored ConfigMap may also start a blocked container. */
export const claims = (facts: RevertInput) => {
  const scaled = scalingOf(facts);
  if (scaled === undefined && !needsRestart(facts) && !restoresTemplate(facts)) return [];
  const replicas = Number(scaled?.healthy ?? facts.workload.desiredReplicas);
  return claimsOfWorkload(at(facts.read, 'workload'), templatesOf(facts).to, replicas);
};

/** Predicts the current state, the worst state that the update strategy allows, and the final state. */
export const predict = (facts: RevertInput): readonly PredictedState[] => {
  const { peers, workload, target } = facts;
  const present = { pods: peers, desiredReplicas: workload.desiredReplicas };
  const scaled = scalingOf(facts);
  if (scaled === undefined && !replacesPods(facts)) return [present, present];
  const desiredReplicas = Number(scaled?.healthy ?? workload.desiredReplicas);
  const serving = peers.filter(serves);
  const maxUnavailable = unavailable(workload, at(facts.read, 'workload'));
  // Only pods that were created since `sinceMs` are stopped. A restart replaces all, hence 0. Without one, the pods
  // from before the deploy stay, if their whole template comes back.
  const sinceMs = restarts(facts) ? 0 : facts.revert?.deploy?.fromMs || 0;
  const restoresWholeTemplate = editsOf(facts).every(
    (each) => !editsWorkload(each, facts) || !each.isPartial,
  );
  const stoppedFirst = serving
    .filter(({ createdAtMs }) => !restoresWholeTemplate || createdAtMs > sinceMs - ROUNDING_MS)
    .slice(0, Math.max(0, serving.length - desiredReplicas + maxUnavailable));
  const newPods = Array.from({ length: Math.min(desiredReplicas, MAX_PODS_TO_COME) }, () => ({
    ...replacementOf(target),
    phase: 'Running',
  }));
  return [
    // Now.
    {
      ...present,
      mayStopOne: true,
      mayPause: facts.revert?.workers?.includes(keyOf(workload.ref)) === true,
    },
    // At the worst moment of the rollout.
    {
      desiredReplicas: Math.min(desiredReplicas, present.desiredReplicas),
      pods: peers.filter((pod) => !stoppedFirst.includes(pod)),
    },
    // After the rollout.
    { pods: newPods, desiredReplicas },
  ];
};
