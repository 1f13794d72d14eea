// SPDX-License-Identifier: Apache-2.0
/**
 * Implements `git: Suspend`, which keeps Argo CD or Flux from undoing a rollback or a revert. Both actions call this
 * file to plan the suspension, to refuse it, and to build its writes. `healing/suspension` resumes the sync later.
 *
 * For Flux, a label goes into the same patch as the restored values. An Argo CD Application is suspended by a separate
 * write before them. An "application" is the Argo CD or Flux object that deploys the workload, and its "parent" is an
 * object that manages an Application in turn.
 */

import { isDeepStrictEqual } from 'node:util';
import type { GitBaseline, Suspension } from '../../../../api/suspension.ts';
import type { ApiRequest } from '../../../../base/domain/cluster/cluster.ts';
import { SUSPENDED_BY } from '../../../../base/domain/cluster/marks.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { actionIdOf } from '../../../../kubernetes/objects/healing-action.ts';
import { argoNameOf } from '../../../../kubernetes/objects/origin.ts';
import { at, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import {
  type Application,
  applicationOf,
  applicationPlaces,
  isAmong,
  nameOf,
} from '../../../gitops/application.ts';
import { hasParent, parentPlaces, tolerantParent } from '../../../gitops/parent.ts';
import { type RevertFacts, whyRevertIsMissed } from '../../../gitops/plain-revert.ts';
import { trackedText } from '../../../gitops/source-text.ts';
import {
  AUTOMATED,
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
/** Argo CD's controller decides from its cache, so it may still sync over a write made this soon after the suspension. */
const PROPAGATION_MS = 5_000;

export type SuspendFacts = ActionFacts<{
  readonly git?: string | undefined;
  readonly suspendFor?: string | undefined;
}>;

/** What an action would suspend. The functions below call it `subject`. */
export interface Suspendable {
  readonly facts: SuspendFacts;
  /** The object whose labels name the application; `undefined` if no suspension is wanted. */
  readonly member: unknown;
  /** The existing objects from Git that the action writes. */
  readonly objects: readonly { readonly kind: string; readonly raw: unknown }[];
  readonly badTemplate: string;
  /** The Git sources of the bad release, as the Incident recorded them; `undefined` if missing or outdated. */
  readonly baseline: GitBaseline | undefined;
}

const argocdNamespace = ({ argocd }: SuspendFacts): string => argocd?.namespace ?? 'argocd';

/** Returns where the application may be and, once that is read, its parent. */
export const suspensionReads = (subject: Suspendable): Readonly<Record<string, Place>> => {
  const application = applicationFor(subject);
  const isWanted = application !== null;
  if (!isWanted) return {};
  const namespace = argocdNamespace(subject.facts);
  const isArgo = typeof application !== 'string' && application.kind === 'Application';
  return {
    ...applicationPlaces(subject.member, namespace),
    ...(isArgo && parentPlaces(application.raw, namespace)),
  };
};

const parentOf = ({ raw }: Application, facts: SuspendFacts) =>
  tolerantParent(raw, facts.dependencies ?? {}, argocdNamespace(facts));

/** Returns the application, or why there is none; `null` if no suspension is wanted. */
export const applicationFor = ({ facts, member }: Suspendable): Application | string | null =>
  member === undefined
    ? null
    : applicationOf(member, facts.dependencies ?? {}, argocdNamespace(facts));

const commonFields = ({ facts, badTemplate }: Suspendable) => ({
  badTemplate,
  escalateAfter: facts.params.suspendFor ?? SUSPEND_FOR,
});

/** Plans to switch automated sync off. `previous` keeps the settings that resuming restores. */
const planForArgo = (application: Application, subject: Suspendable): Suspension | null => {
  const { facts } = subject;
  const { namespace, name, uid, raw } = application;
  const otherHolds = facts.inGit?.holds?.filter(({ action }) => action.name !== facts.record.name);
  const previous = noteFor(raw, facts.workload.ref.namespace, otherHolds ?? []);
  const parent = parentOf(application, facts);
  const isSwitchedOffByUser = previous === null;
  if (isSwitchedOffByUser) return null;
  return {
    object: { kind: 'Application', namespace, name, uid },
    // A string is the reason why the parent rules a suspension out, which `argoRefusal` reports.
    ...(typeof parent === 'object' && parent && { parent }),
    previous,
    ...commonFields(subject),
  };
};

/** Flux skips each object that gets the label. Objects that it skips already are left alone. */
const planForFlux = (
  label: NonNullable<Suspension['label']>,
  subject: Suspendable,
): Suspension | null => {
  const [first, ...others] = subject.objects
    .filter(({ raw }) => !isSkippedByFlux(raw, label))
    .map(({ kind, raw }) => {
      const previous = textsAt(raw, 'metadata', 'labels')[label];
      const { namespace, name, uid } = Object(at(raw, 'metadata'));
      const object = { kind: kind as Suspension['object']['kind'], namespace, name, uid };
      return { object, ...(previous !== undefined && { previous }) };
    });
  if (first === undefined) return null;
  return { ...first, label, ...(others.length > 0 && { others }), ...commonFields(subject) };
};

/** Plans the suspension; `null` if none is wanted or possible, or if somebody else has suspended already. */
export const planSuspension = (subject: Suspendable): Suspension | null => {
  const application = applicationFor(subject);
  if (application === null || typeof application === 'string') return null;
  return application.kind === 'Application'
    ? planForArgo(application, subject)
    : planForFlux(FLUX_SWITCHES[application.kind], subject);
};

/**
 * Says why suspending an Application that has a parent needs approval. The parent may erase our annotation, or switch
 * the sync on again.
 */
export const parentToWeigh = (subject: Suspendable): string | null => {
  const planned = planSuspension(subject);
  return planned?.parent
    ? `it suspends ${nameOf(planned.object)}, which ${nameOf(planned.parent)} manages`
    : null;
};

/** Says why an Argo CD Application cannot be suspended, as a clause about the object; `null` if it can. */
const argoRefusal = (application: Application, subject: Suspendable): string | null => {
  const applicationName = nameOf(application);
  // Argo CD sets `operation` while a sync runs. This is checked first, because such a sync overwrites the undo even if
  // automated sync is off and nothing has to be suspended.
  if (at(application.raw, 'operation') !== undefined)
    return `is being synced by ${applicationName}, which would deploy the bad release again: wait for the sync, or terminate it`;
  const needsSuspension = planSuspension(subject) !== null;
  if (!needsSuspension) return null;
  const advice = 'revert the release in Git';
  if (!isAmong(subject.facts.argocd?.suspendable ?? [], application))
    return `is deployed by ${applicationName}, which is not in the chart value \`gitops.argocd.suspendable\`: ${advice}`;
  const parent = parentOf(application, subject.facts);
  return typeof parent === 'string'
    ? `is deployed by ${applicationName}, which cannot be suspended, so ${advice}: ${parent}`
    : null;
};

/** Says why reconciliation cannot be suspended, as a clause about the object; `null` if it can, or need not be. */
export const whyNotSuspended = (subject: Suspendable): string | null => {
  const application = applicationFor(subject);
  if (typeof application === 'string')
    return `comes from Git, and reconciliation cannot be suspended, because ${application}${trackedText(argoNameOf(subject.member), '. ')}`;
  return application?.kind === 'Application' ? argoRefusal(application, subject) : null;
};

/**
 * A suspension ends when a fix is recognized in Git, and `baseline.refusal` says why that is not possible for this
 * release. The action is then refused if not even a plain revert of the release would be noticed.
 * Returns a clause about the object; `null` if the action may go on.
 */
export const whyUnrecognizable = (
  subject: Suspendable,
  undone: Pick<RevertFacts, 'release' | 'goodTemplate'>,
): string | null => {
  const refusal = planSuspension(subject) === null ? undefined : subject.baseline?.refusal;
  if (refusal === undefined) return null;
  const why = whyRevertIsMissed({
    ...undone,
    application: at(applicationFor(subject), 'raw'),
    workload: at(subject.facts.read, 'workload'),
  });
  return (
    why &&
    `is not rolled back, so revert the release in Git. Not even a revert would end a suspension: ${why}, and ${refusal}`
  );
};

/**
 * Delays the suspension until the sources of the bad release have been read. Resuming compares Git with them, and they
 * can be determined only while that release is live.
 */
export const baselineMissing = (subject: Suspendable): string | null =>
  planSuspension(subject) === null || subject.baseline !== undefined
    ? null
    : 'is not suspended until the operator has read the sources of the bad release';

/**
 * Refuses a recorded action whose suspension would be planned differently now. Its writes could take over a suspension
 * that a user has made since, or later restore outdated settings.
 */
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
  const planned = planSuspension(subject);
  if (planned?.object.kind !== 'Application') return null;
  const { group, version, resource, namespace, name } = placeOf(planned.object);
  const raw = at(applicationFor(subject), 'raw');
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

/** Builds the request for the intent of `suspendIntent`. */
export const suspendRequest = (
  { path, body = '{}' }: Intent,
  sending: { readonly preconditions: ObjectPreconditions; readonly dryRun: boolean },
): ApiRequest => {
  // The path ends with NAMESPACE/applications/NAME.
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

/**
 * The write is done if the Application has our annotation. A parent may erase that, so with a parent it is enough that
 * automated sync is off.
 */
export const probeSuspend = ({ body = '{}' }: Intent, application: unknown): ProbeResult => {
  if (hasParent(application) && at(application, ...AUTOMATED) === undefined) return 'done';
  // The patch has the shape of an Application, so our own annotation can be read from it in the same way.
  const [ownHold] = holdsOn('Application', JSON.parse(body));
  const holds = holdsOn('Application', application);
  return holds.some(({ action }) => action.name === ownHold?.action.name) ? 'done' : 'notDone';
};

/**
 * Decides when the next write is sent, once the Application is suspended: after Argo CD has had time to see the
 * suspension. The action is given up if the sync was resumed meanwhile, or if `timeout` has passed since then.
 */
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
