// SPDX-License-Identifier: Apache-2.0
/**
 * `git: Suspend`: keeps Argo CD or Flux from undoing a rollback or a revert. For Flux a label goes into the same patch as
 * the restored values. An Application is a write of its own, before them. `healing/suspension` resumes them.
 */

import { isDeepStrictEqual } from 'node:util';
import type { GitBaseline, Suspension } from '../../../../api/suspension.ts';
import type { ApiRequest } from '../../../../base/domain/cluster.ts';
import { durationMs } from '../../../../base/domain/duration.ts';
import { SUSPENDED_BY } from '../../../../base/domain/marks.ts';
import { actionIdOf } from '../../../../kubernetes/objects/healing-action.ts';
import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../../../kubernetes/objects/replica-owner.ts';
import type { Place } from '../../../gather/reads.ts';
import {
  type Application,
  applicationOf,
  applicationPlaces,
  nameOf,
} from '../../../gitops/application.ts';
import { type RevertFacts, whyRevertIsMissed } from '../../../gitops/plain-revert.ts';
import {
  DISABLED,
  FLUX_SWITCHES,
  holdsOn,
  isSkippedByFlux,
  noteFor,
  placeOf,
  suspendPatch,
} from '../../../gitops/suspension.ts';
import type {
  ActionFacts,
  Intent,
  ObjectPreconditions,
  ProbeResult,
  SettleInput,
  SettleResult,
} from '../action.ts';

/** The default of `suspendFor`. */
export const SUSPEND_FOR = '4h';
/** Argo CD's controller decides from its cache, so it could still answer a write that comes sooner with a sync. */
const PROPAGATION_MS = 5_000;

export type SuspendFacts = ActionFacts<{
  readonly git?: string | undefined;
  readonly suspendFor?: string | undefined;
  readonly requireRecognizableFix?: boolean | undefined;
}>;

/** What an action would suspend. */
export interface Suspendable {
  readonly facts: SuspendFacts;
  /** The object whose labels name the application; `undefined` if no suspension is wanted. */
  readonly member: unknown;
  /** The existing objects from Git that the action writes. */
  readonly objects: readonly { readonly kind: string; readonly raw: unknown }[];
  readonly badTemplate: string;
  /** What the Incident has recorded of the sources, if that is about these objects as they are now. */
  readonly baseline: GitBaseline | undefined;
}

const argocdNamespace = ({ argocd }: SuspendFacts): string => argocd?.namespace ?? 'argocd';

/** Returns where the application may be. */
export const suspensionReads = ({ facts, member }: Suspendable): Readonly<Record<string, Place>> =>
  member === undefined ? {} : applicationPlaces(member, argocdNamespace(facts));

/** Returns the application, or why there is none; `null` if no suspension is wanted. */
export const applicationFor = ({ facts, member }: Suspendable): Application | string | null =>
  member === undefined
    ? null
    : applicationOf(member, facts.dependencies ?? {}, argocdNamespace(facts));

/** Plans the suspension; `null` if none is wanted or possible, or if somebody else has suspended already. */
export const planSuspension = (subject: Suspendable): Suspension | null => {
  const application = applicationFor(subject);
  if (application === null || typeof application === 'string') return null;
  const { facts, objects, badTemplate } = subject;
  const common = { badTemplate, escalateAfter: facts.params.suspendFor ?? SUSPEND_FOR };
  if (application.kind === 'Application') {
    const { kind, namespace, name, uid, raw } = application;
    const previous = noteFor(raw, facts.workload.ref.namespace);
    return previous === null
      ? null
      : { object: { kind, namespace, name, uid }, previous, ...common };
  }
  const label = FLUX_SWITCHES[application.kind];
  const [first, ...others] = objects
    .filter(({ raw }) => !isSkippedByFlux(raw, label))
    .map(({ kind, raw }) => {
      const previous = textsAt(raw, 'metadata', 'labels')[label];
      const { namespace, name, uid } = Object(at(raw, 'metadata'));
      const object = { kind: kind as Suspension['object']['kind'], namespace, name, uid };
      return { object, ...(previous !== undefined && { previous }) };
    });
  return first ? { ...first, label, ...(others.length > 0 && { others }), ...common } : null;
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

const argoRefusal = (application: Application, subject: Suspendable): string | null => {
  const { namespace, name, raw } = application;
  const own = nameOf(application);
  if (at(raw, 'operation') !== undefined)
    return `is being synced by ${own}, which would deploy the bad release again: wait for the sync, or terminate it`;
  if (planSuspension(subject) === null) return null;
  const advice = 'revert the release in Git';
  if (!subject.facts.argocd?.suspendable.includes(`${namespace}/${name}`))
    return `is deployed by ${own}, which is not in the chart value \`gitops.argocd.suspendable\`: ${advice}`;
  const parent = parentOf(raw);
  return parent === null
    ? null
    : `is deployed by ${own}, whose automated sync ${parent} would switch on again: ${advice}`;
};

/** Says why reconciliation cannot be suspended, as a clause about the object; `null` if it can, or need not be. */
export const whyNotSuspended = (subject: Suspendable): string | null => {
  const application = applicationFor(subject);
  if (typeof application === 'string')
    return `comes from Git, and reconciliation cannot be suspended, because ${application}`;
  return application?.kind === 'Application' ? argoRefusal(application, subject) : null;
};

/** Refuses a suspension whose end could not be recognized, as a clause about the object. */
export const whyUnrecognizable = (
  subject: Suspendable,
  undone: Pick<RevertFacts, 'release' | 'goodTemplate'>,
): string | null => {
  const refusal = planSuspension(subject) === null ? undefined : subject.baseline?.refusal;
  if (refusal === undefined) return null;
  const { params, read } = subject.facts;
  const advice = 'is not rolled back, so revert the release in Git';
  if (params.requireRecognizableFix === true)
    return `${advice}. The step has \`requireRecognizableFix\`, and a suspension would not end with the fix: ${refusal}`;
  const why = whyRevertIsMissed({
    ...undone,
    application: at(applicationFor(subject), 'raw'),
    workload: at(read, 'workload'),
  });
  return why && `${advice}. Not even a revert would end a suspension: ${why}, and ${refusal}`;
};

/** Resuming compares Git with what it had for the bad release, which can be determined only while that is live. */
export const baselineMissing = (subject: Suspendable): string | null =>
  planSuspension(subject) === null || subject.baseline !== undefined
    ? null
    : 'is not suspended until the operator has read the sources of the bad release';

/** The recorded writes must not take over a suspension that a user has made since, or restore outdated settings. */
export const suspensionChanged = (subject: Suspendable): string | null => {
  const { spec } = subject.facts.record;
  return spec === undefined || isDeepStrictEqual(spec.suspension ?? null, planSuspension(subject))
    ? null
    : 'has had its template or its reconciliation by Argo CD or Flux changed since the action was planned';
};

/** What a patch sets besides the restored values, so that Flux skips the object from the same moment. */
export const fluxLabels = (subject: Suspendable): Readonly<Record<string, string>> => {
  const label = planSuspension(subject)?.label;
  return label === undefined
    ? {}
    : { [label]: DISABLED, [SUSPENDED_BY]: subject.facts.record.name };
};

/** The write that suspends an Application; `null` if there is none. */
export const suspendIntent = (subject: Suspendable): Intent | null => {
  const [planned, application] = [planSuspension(subject), applicationFor(subject)];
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
    body: JSON.stringify(suspendPatch(raw, subject.facts.record.name, planned.previous ?? '')),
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

/** Decides when the next write is sent, once the Application is suspended. */
export const afterSuspension = (record: SettleInput['record'], nowMs: number): SettleResult => {
  const { spec, status } = record;
  const waitedMs = nowMs - Date.parse(status?.actedAt ?? '');
  if (status?.suspension?.state === 'Resumed')
    return {
      kind: 'obsolete',
      what: `automated sync was resumed before the ${actionIdOf(record)}`,
    };
  if (waitedMs > PROPAGATION_MS + durationMs(spec.limits.timeout))
    return {
      kind: 'obsolete',
      what: 'the previous version could not be written in time',
      reason: 'Refused',
    };
  return waitedMs < PROPAGATION_MS
    ? { kind: 'waiting', what: 'Argo CD has not seen the suspension', keepWaiting: true }
    : { kind: 'settled' };
};
