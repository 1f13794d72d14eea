// SPDX-License-Identifier: Apache-2.0
/**
 * `git: Suspend`: keeps Argo CD or Flux from undoing the rollback. For Flux a label goes into the same patch as the
 * template. An Application is a write of its own, before the template. `healing/suspension` resumes them.
 */

import type { GitBaseline, Suspension } from '../../../../api/suspension.ts';
import type { ApiRequest } from '../../../../base/domain/cluster.ts';
import { durationMs } from '../../../../base/domain/duration.ts';
import { SUSPENDED_BY } from '../../../../base/domain/marks.ts';
import { isSuspendable } from '../../../../base/domain/workload-kinds.ts';
import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../../../kubernetes/objects/replica-owner.ts';
import type { Place } from '../../../gather/reads.ts';
import {
  type Application,
  applicationOf,
  applicationPlaces,
  nameOf,
} from '../../../gitops/application.ts';
import { whyRevertIsMissed } from '../../../gitops/plain-revert.ts';
import {
  DISABLED,
  FLUX_SWITCHES,
  holdsOn,
  isSkippedByFlux,
  noteFor,
  placeOf,
  suspendPatch,
  templateHashOf,
  unlabelledHashOf,
} from '../../../gitops/suspension.ts';
import type {
  ActionFacts,
  Intent,
  IntentTarget,
  ObjectPreconditions,
  ProbeResult,
  SettleInput,
  SettleResult,
} from '../../execute/action.ts';
import { difference, type PatchOperation } from './difference.ts';
import type { Revision } from './revisions.ts';

/** The default of `rollback.suspendFor`. */
export const SUSPEND_FOR = '4h';
/** Argo CD's controller decides from its cache, so it could still answer a rollback that comes sooner with a sync. */
const PROPAGATION_MS = 5_000;
/** A template that has changed fails every attempt; a race with the workload's controller fails few. */
const MAX_FAILED_TESTS = 3;

type Facts = ActionFacts<{
  readonly git?: string | undefined;
  readonly suspendFor?: string | undefined;
  readonly requireRecognizableFix?: boolean | undefined;
}>;

const workloadOf = ({ read }: Facts): unknown => at(read, 'workload');

const isWanted = (facts: Facts): boolean =>
  facts.params.git === 'Suspend' &&
  isSuspendable(facts.workload.ref.kind) &&
  gitToolOf(workloadOf(facts), 'template') !== null;

const argocdNamespace = ({ argocd }: Facts): string => argocd?.namespace ?? 'argocd';

/** Returns where the workload's application may be. */
export const suspensionReads = (facts: Facts): Readonly<Record<string, Place>> =>
  isWanted(facts) ? applicationPlaces(workloadOf(facts), argocdNamespace(facts)) : {};

const applicationFor = (facts: Facts): Application | string | null =>
  isWanted(facts)
    ? applicationOf(workloadOf(facts), facts.dependencies ?? {}, argocdNamespace(facts))
    : null;

/** Plans the suspension; `null` if none is wanted or possible, or if somebody else has suspended already. */
export const suspension = (facts: Facts): Suspension | null => {
  const application = applicationFor(facts);
  if (application === null || typeof application === 'string') return null;
  const workload = workloadOf(facts);
  const { ref } = facts.workload;
  const common = {
    badTemplate: templateHashOf(workload),
    escalateAfter: facts.params.suspendFor ?? SUSPEND_FOR,
  };
  if (application.kind === 'Application') {
    const { kind, namespace, name, uid, raw } = application;
    const previous = noteFor(raw, ref.namespace);
    return previous === null
      ? null
      : { object: { kind, namespace, name, uid }, previous, ...common };
  }
  const label = FLUX_SWITCHES[application.kind];
  if (isSkippedByFlux(workload, label)) return null;
  const previous = textsAt(workload, 'metadata', 'labels')[label];
  const { namespace, name, uid } = ref;
  const object = { kind: ref.kind as Suspension['object']['kind'], namespace, name, uid };
  return { object, label, ...(previous !== undefined && { previous }), ...common };
};

const PARENT_LABELS = [
  'argocd.argoproj.io/instance',
  'kustomize.toolkit.fluxcd.io/name',
  'helm.toolkit.fluxcd.io/name',
];

/** A parent that syncs only by hand counts too: its next sync would deploy the bad template unnoticed. */
const parentOf = (application: unknown): string | null => {
  const [owner] = listAt(application, 'metadata', 'ownerReferences');
  if (owner !== undefined) return `its ${textAt(owner, 'kind')}`;
  const isTracked =
    at(application, 'metadata', 'annotations', 'argocd.argoproj.io/tracking-id') !== undefined ||
    PARENT_LABELS.some((label) => at(application, 'metadata', 'labels', label) !== undefined) ||
    gitToolOf(application, 'syncPolicy') !== null;
  return isTracked ? 'the application that deploys it from Git' : null;
};

const argoRefusal = (application: Application, facts: Facts): string | null => {
  const { namespace, name, raw } = application;
  const own = nameOf(application);
  if (at(raw, 'operation') !== undefined)
    return `is being synced by ${own}, which would undo a rollback: wait for the sync, or terminate it`;
  if (suspension(facts) === null) return null;
  const advice = 'revert the release in Git';
  if (!facts.argocd?.suspendable.includes(`${namespace}/${name}`))
    return `is deployed by ${own}, which is not in the chart value \`gitops.argocd.suspendable\`: ${advice}`;
  const parent = parentOf(raw);
  return parent === null
    ? null
    : `is deployed by ${own}, whose automated sync ${parent} would switch on again: ${advice}`;
};

/** Says why reconciliation cannot be suspended, as a clause about the workload; `null` if it can, or need not be. */
export const cannotSuspend = (facts: Facts): string | null => {
  if (!isSuspendable(facts.workload.ref.kind))
    return 'gets its template from Git, and reconciliation cannot be suspended for this kind: revert the commit';
  const application = applicationFor(facts);
  if (typeof application === 'string')
    return `gets its template from Git, and reconciliation cannot be suspended, because ${application}`;
  return application?.kind === 'Application' ? argoRefusal(application, facts) : null;
};

/** One that was read for another template says nothing about this one. */
const baselineOf = (facts: Facts): GitBaseline | undefined => {
  const { gitBaseline } = facts.inGit ?? {};
  return gitBaseline?.templateHash === unlabelledHashOf(workloadOf(facts))
    ? gitBaseline
    : undefined;
};

/** Refuses a suspension whose end could not be recognized, as a clause about the workload. */
export const unrecognizable = (facts: Facts, from: Revision, to: Revision): string | null => {
  const refusal = suspension(facts) === null ? undefined : baselineOf(facts)?.refusal;
  if (refusal === undefined) return null;
  const advice = 'is not rolled back, so revert the release in Git';
  if (facts.params.requireRecognizableFix === true)
    return `${advice}. The step has \`requireRecognizableFix\`, and a suspension would not end with the fix: ${refusal}`;
  const { source } = facts.inGit ?? {};
  const why = whyRevertIsMissed({
    release: source?.templateHash === from.hash ? source : undefined,
    application: at(applicationFor(facts), 'raw'),
    workload: workloadOf(facts),
    goodTemplate: to.template,
  });
  return why && `${advice}. Not even a revert would end a suspension: ${why}, and ${refusal}`;
};

/** Resuming compares Git with what it had for the bad release, which can be determined only while that is live. */
export const baselineMissing = (facts: Facts): string | null =>
  suspension(facts) === null || baselineOf(facts) !== undefined
    ? null
    : 'is not suspended until the operator has read the sources of the bad release';

/** The recorded writes must not take over a suspension that a user has made since, or restore outdated settings. */
export const suspensionChanged = (facts: Facts): string | null => {
  const { spec } = facts.record;
  return spec === undefined || difference(spec.suspension, suspension(facts)).length === 0
    ? null
    : 'has had its template or its reconciliation by Argo CD or Flux changed since the rollback was planned';
};

/** What the patch of the template sets besides, so that Flux skips the workload from the same moment. */
export const fluxChanges = (facts: Facts): readonly PatchOperation[] => {
  const label = suspension(facts)?.label;
  if (label === undefined) return [];
  return Object.entries({ [label]: DISABLED, [SUSPENDED_BY]: facts.record.name }).map(
    ([key, value]) => ({ op: 'add', path: `/metadata/labels/${key.replace('/', '~1')}`, value }),
  );
};

/** The write that suspends an Application; `null` if there is none. */
export const suspendIntent = (facts: Facts): Intent | null => {
  const [planned, application] = [suspension(facts), applicationFor(facts)];
  if (planned?.object.kind !== 'Application') return null;
  const { group, version, resource, namespace, name } = placeOf(planned.object);
  const raw = at(application, 'raw');
  return {
    seq: 0,
    verb: 'suspend',
    path: `/apis/${group}/${version}/namespaces/${namespace}/${resource}/${name}`,
    preconditions: {
      uid: planned.object.uid,
      resourceVersion: textAt(raw, 'metadata', 'resourceVersion'),
    },
    body: JSON.stringify(suspendPatch(raw, facts.record.name, planned.previous ?? '')),
  };
};

/** Builds the request of that write. */
export const suspendRequest = (
  { path, body = '{}' }: Intent,
  sending: { readonly preconditions: ObjectPreconditions; readonly dryRun: boolean },
): ApiRequest => {
  const [namespace = '', , name = ''] = path.split('/').slice(-3);
  const patch = JSON.parse(body) as { readonly metadata?: object };
  return {
    ...placeOf({ kind: 'Application', namespace, name }),
    verb: 'patch',
    patchType: 'merge',
    dryRun: sending.dryRun,
    body: { ...patch, metadata: { ...patch.metadata, ...sending.preconditions } },
  };
};

/** It is done if the Application has the annotation that it adds. */
export const probeSuspend = ({ body = '{}' }: Intent, application: unknown): ProbeResult => {
  const [own] = holdsOn('Application', JSON.parse(body));
  const holds = holdsOn('Application', application);
  return holds.some(({ action }) => action.name === own?.action.name) ? 'done' : 'notDone';
};

/**
 * No guard runs between the two writes. If the template has changed meanwhile, the patch keeps the version that it was
 * computed from, and fails.
 */
export const revertPreconditions = (
  intent: Intent,
  { suspension: recorded }: IntentTarget,
  sending: { readonly preconditions: ObjectPreconditions; readonly object?: unknown },
): ObjectPreconditions =>
  sending.object === undefined || templateHashOf(sending.object) === recorded?.badTemplate
    ? sending.preconditions
    : intent.preconditions;

/** Decides when the template is written, once the Application is suspended. */
export const settleSuspension = (
  { spec, status }: SettleInput['record'],
  nowMs: number,
): SettleResult => {
  const waitedMs = nowMs - Date.parse(status?.actedAt ?? '');
  const failed = status?.steps?.filter(({ seq, httpStatus }) => seq === 1 && httpStatus === 422);
  if (status?.suspension?.state === 'Resumed')
    return { kind: 'obsolete', what: 'automated sync was resumed before the rollback' };
  if ((failed?.length ?? 0) >= MAX_FAILED_TESTS)
    return { kind: 'obsolete', what: 'the template changed after the rollback was planned' };
  if (waitedMs > PROPAGATION_MS + durationMs(spec.limits.timeout))
    return {
      kind: 'obsolete',
      what: 'the template could not be written in time',
      reason: 'Refused',
    };
  return waitedMs < PROPAGATION_MS
    ? { kind: 'waiting', what: 'Argo CD has not seen the suspension', keepWaiting: true }
    : { kind: 'settled' };
};
