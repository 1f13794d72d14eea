// SPDX-License-Identifier: Apache-2.0
/** What a revert does to the pods of each of its workloads. Pure. */

import {
  MAX_PODS_TO_COME,
  type PodFacts,
  type PredictedState,
  serves,
} from '../../../../base/domain/actions/healing.ts';
import type { ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { claimsOfWorkload } from '../../../../kubernetes/objects/claims.ts';
import { releaseTraits } from '../../../../kubernetes/objects/job-facts.ts';
import { unavailable } from '../../../../kubernetes/objects/max-unavailable.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Templates, Undo } from '../../diagnose/release/undo.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { onlyOfPrevious } from '../../execute/shared/deploy/dependencies.ts';
import { replacementOf } from '../../execute/shared/writes.ts';
import { isTemplateField, type ObjectEdit, withValues } from './edits.ts';
import type { RevertParams } from './params.ts';
import { IN_A_ROW_MS } from './scope.ts';

export type RevertInput = ActionFacts<RevertParams>;

/** The facts of each of its workloads. The first has chosen the variant. */
export const workloadsOf = (facts: RevertInput): readonly RevertInput[] => [
  facts,
  ...(facts.others ?? []).map((each) => ({ ...each, params: facts.params })),
];

const isAbout = ({ object }: ObjectEdit, { workload }: ActionFacts): boolean =>
  keyOf(object) === keyOf(workload.ref);

const mayReplace = ({ params, isQuorumGroup, workload, read }: ActionFacts): boolean =>
  at(params, 'restartPods') !== false &&
  isQuorumGroup !== true &&
  workload.update.mode === 'Rolling' &&
  workload.argo?.workloadRef === undefined &&
  controllerOf(at(read, 'workload')) === null;

/** An Argo Rollout is promoted after a revert, which must not end the steps of another update. */
export const mayPromote = (facts: ActionFacts): boolean =>
  !(facts.workload.argo?.isUpdating || facts.workload.update.isAborted) ||
  editsOf(facts).some(
    (each) => isAbout(each, facts) && !each.checksums && each.fields.some(isTemplateField),
  );

/** Restoring a checksum replaces pods, so it is left out where a restart is. */
export const editsOf = (facts: ActionFacts): readonly ObjectEdit[] =>
  (facts.revert?.edits ?? []).flatMap((edit) => {
    const own =
      edit.checksums && [facts, ...(facts.others ?? [])].find((each) => isAbout(edit, each));
    if (own === undefined || mayReplace({ ...own, params: facts.params })) return edit;
    const fields = edit.fields.filter(({ path }) => path[1] === 'replicas');
    return fields.length === 0 ? [] : { ...edit, fields };
  });

/** The object of an edit as it is now; `null` if it does not exist. */
export const liveOf = ({ revert }: ActionFacts, { object }: ObjectEdit): unknown =>
  revert?.live[revert.edits.findIndex((each) => keyOf(each.object) === keyOf(object))];

const ownFields = (facts: ActionFacts) =>
  editsOf(facts).find((each) => isAbout(each, facts))?.fields ?? [];

export const restoresTemplate = (facts: RevertInput): boolean =>
  ownFields(facts).some(isTemplateField);

export const templatesOf = (facts: RevertInput): Templates => {
  const raw = at(facts.read, 'workload');
  return {
    from: at(raw, 'spec', 'template'),
    to: at(withValues(raw, ownFields(facts), 'healthy'), 'spec', 'template'),
  };
};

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

/** The templates since the healthy one. Of their values, the change log has only the images. */
const skippedOf = (facts: RevertInput): NonNullable<Undo['skipped']> => {
  const changes = (facts.deploy?.changes ?? [])
    .filter(({ kind }) => kind === 'Template')
    .toReversed();
  const skipped = [];
  const templates = templatesOf(facts);
  const healthy = releaseTraits(null, templates.to).images;
  const sinceMs = Math.min(...editsOf(facts).map(({ atMs }) => atMs)) - IN_A_ROW_MS;
  let { from } = templates;
  const isHealthy = () => healthy.every((each) => releaseTraits(null, from).images.includes(each));
  for (const [index, change] of isHealthy() ? [] : changes.entries()) {
    from = withPreviousImages(from, change);
    const fromMs = changes[index + 1]?.atMs ?? 0;
    if (fromMs < sinceMs || isHealthy()) break;
    skipped.push({ from, fromMs, untilMs: change.atMs });
  }
  return skipped;
};

export const undoOf = (facts: RevertInput): Undo => {
  const fromMs = Math.min(...editsOf(facts).map(({ atMs }) => atMs));
  const previous = facts.deploy?.changes.findLast(
    ({ kind, atMs }) => kind === 'Template' && atMs < fromMs - 1_000,
  );
  const older = new Set(
    facts.peers.filter((pod) => pod.createdAtMs <= fromMs - 1_000).map((pod) => pod.templateHash),
  );
  return {
    ...facts,
    ...templatesOf(facts),
    raw: at(facts.read, 'workload'),
    fromMs,
    skipped: skippedOf(facts),
    previousMs: previous?.atMs ?? 0,
    isNew: ({ templateHash }) => !older.has(templateHash),
  };
};

/** What only the previous template needs, and the revert does not restore. */
export const neededByPrevious = (facts: RevertInput) =>
  onlyOfPrevious(templatesOf(facts)).filter((each) =>
    editsOf(facts).every(({ object }) => keyOf(object) !== keyOf(each)),
  );

/** Pods have their times in whole seconds. A container that does not run reads its configuration at every attempt. */
export const hasStartedSince = ({ containers }: PodFacts, ms: number): boolean =>
  containers.some(({ startedAtMs }) => (startedAtMs ?? Infinity) > ms - 1_000);

/** A program that has noticed an edit without a restart also notices its revert. */
export const needsRestart = (facts: RevertInput): boolean =>
  editsOf(facts).some(({ object, atMs, readers }) => {
    if (readers?.includes(keyOf(facts.workload.ref)) === false) return false;
    const pods = facts.peers.filter(({ deleting }) => !deleting);
    const started = new Set(
      pods.filter((pod) => hasStartedSince(pod, atMs)).map((pod) => pod.templateHash),
    );
    if (object.kind !== 'ConfigMap' || started.size === 0) return false;
    // A restored template keeps its own pods, also those that have read the edit.
    return (
      !restoresTemplate(facts) ||
      started.size > 1 ||
      pods.some((pod) => pod.createdAtMs <= atMs - 1_000 && started.has(pod.templateHash))
    );
  });

export const restarts = (facts: RevertInput): boolean =>
  needsRestart(facts) && mayReplace(facts) && mayPromote(facts);

export const replacesPods = (facts: RevertInput): boolean =>
  restarts(facts) || restoresTemplate(facts);

export const pullsSameTags = (facts: RevertInput): boolean => {
  const { from, to } = templatesOf(facts);
  return (
    replacesPods(facts) &&
    releaseTraits(null, from).images.join() === releaseTraits(null, to).images.join()
  );
};

export const scalingOf = (facts: RevertInput) =>
  ownFields(facts).find(({ path }) => path[1] === 'replicas');

/** A restored ConfigMap also lets a container start that cannot at the moment. */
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
  const allowed = unavailable(workload, at(facts.read, 'workload'));
  // The pods from before the deploy already have the template that comes back.
  const sinceMs = (!restarts(facts) && facts.revert?.deploy?.fromMs) || 0;
  const isWhole = editsOf(facts).every((each) => !isAbout(each, facts) || !each.isPartial);
  const first = serving
    .filter(({ createdAtMs }) => !isWhole || createdAtMs > sinceMs - 1_000)
    .slice(0, Math.max(0, serving.length - desiredReplicas + allowed));
  const coming = Array.from({ length: Math.min(desiredReplicas, MAX_PODS_TO_COME) }, () => ({
    ...replacementOf(target),
    phase: 'Running',
  }));
  return [
    { ...present, mayStopOne: at(facts.policyParams, 'fewReplicas') === 'RequireApproval' },
    {
      desiredReplicas: Math.min(desiredReplicas, present.desiredReplicas),
      pods: peers.filter((pod) => !first.includes(pod)),
    },
    { pods: coming, desiredReplicas },
  ];
};
