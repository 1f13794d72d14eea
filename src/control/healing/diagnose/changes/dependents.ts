// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the *dependents* of an edit to a ConfigMap or a Service: the workloads that have come to rely on the edit, and
 * that an undo would break. A workload depends on an edit if it was deployed after it, has worked only since, or calls
 * a new port.
 */

import type { Incident } from '../../../../api/incident.ts';
import type { ManualStep } from '../../../../api/replication.ts';
import {
  type Dependent,
  NOT_ALONE,
  type Versions,
} from '../../../../base/domain/actions/revert.ts';
import { JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import {
  isEdit,
  isHomeostatChange,
  isRestartOnly,
  type ObjectName,
  type ObservedChange,
} from '../../../../base/domain/diagnosis/change.ts';
import type { WeighedChange } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import { DEPLOY_MS } from '../../../../base/domain/diagnosis/deploy.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';
import type { ChangeLog } from '../../../../kubernetes/cache/changes/change-log.ts';
import { type Consumer, keyOf, usesOfChange } from '../../../../kubernetes/cache/changes/reach.ts';
import { addressDigest } from '../../../../kubernetes/objects/changes/adapters.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { needsOf } from './addresses.ts';

/** An edit that comes within this time after a release may supply a setting that the release needs to start. */
const CORRECTED_MS = 3_600_000;
/** Without a readiness probe, a pod in a crash loop is Ready for a moment after each start. */
const CRASHED_MS = 30_000;
/** An Incident that began at least this long before an edit was not caused by that edit. */
const FAILED_BEFORE_MS = 30_000;
/** Objects have their times in whole seconds. */
const ROUNDING_MS = 1_000;
/**
 * Changing these fields of a template does not change which settings its program needs. The three alternatives match
 * the pod's labels and annotations, a container's resources, and the fields for scheduling and termination.
 */
const INCIDENTAL_FIELDS =
  /\.template\.metadata\.|\]\.resources\.|\.spec\.(affinity|nodeSelector|tolerations|topologySpreadConstraints|priorityClassName|terminationGracePeriodSeconds)$/;

/** All edits of one object that an undo would take back. */
interface SharedEdit extends Pick<ObservedChange, 'object' | 'fields' | 'atMs'> {
  /** The ports that a Service would lose. */
  readonly ports: readonly string[];
}

interface DependentFacts {
  readonly changes: Pick<ChangeLog, 'consumers'>;
  readonly nowMs: UnixMs;
  /** Without `versions` and `incidents`, only what has happened since the edit counts. */
  readonly versions?: Versions | undefined;
  readonly incidents?: readonly Incident[];
}

/** Returns whether several workloads may use an object. */
export const isShared = ({ kind }: ObjectName): boolean =>
  kind === 'ConfigMap' || kind === 'Service';

/** Reads the port numbers from the change log's text of `spec.ports`, where a colon follows each. */
const portsIn = (text: string | undefined): readonly string[] => text?.match(/\d+(?=:)/g) ?? [];

/**
 * Merges the edits of each ConfigMap and Service. Deletions are left out, because undoing them takes nothing away.
 * @param changes the oldest first
 */
export const sharedEdits = (changes: readonly ObservedChange[]): readonly SharedEdit[] => {
  const edits = changes.filter(
    (each) =>
      isShared(each.object) &&
      isEdit(each) &&
      !isHomeostatChange(each) &&
      each.operation !== 'Deleted',
  );
  return [...Map.groupBy(edits, ({ object }) => keyOf(object)).values()].flatMap((objectEdits) => {
    const [first] = objectEdits;
    if (first === undefined) return [];
    const fields = objectEdits.flatMap((edit) => edit.fields);
    const portFields = fields.filter(({ path }) => path === 'spec.ports');
    const previousPorts = portsIn(portFields[0]?.from);
    const ports = portsIn(portFields.at(-1)?.to).filter((port) => !previousPorts.includes(port));
    return { object: first.object, fields, ports, atMs: first.earliestMs ?? first.atMs };
  });
};

/** The last release that was not rolled back. */
const currentReleaseOf = ({ templates }: Consumer): ObservedChange | undefined => {
  const kept: ObservedChange[] = [];
  for (const each of templates) {
    const fields = each.fields.filter(({ path }) => !INCIDENTAL_FIELDS.test(path));
    if (fields.length === 0 || isRestartOnly({ ...each, fields })) continue;
    // `kept` is a stack of releases, from which a rollback removes the top one. A user's undo that finds it empty has
    // taken back a rollback, or a release that is not in the log, so it counts as a release itself.
    if (isHomeostatChange(each) || (each.isUndo && kept.length > 0)) kept.pop();
    else kept.push(each);
  }
  return kept.at(-1);
};

/** Returns since when a workload has run its current version. */
const versionMsOf = (consumer: Consumer): UnixMs =>
  Math.max(consumer.workload.createdAtMs ?? 0, currentReleaseOf(consumer)?.atMs ?? 0);

const hasCrashed = ({ facts }: ObservedPod, sinceMs: UnixMs): boolean =>
  facts.containers.some(
    ({ restartCount, lastTermination: end }) =>
      restartCount > 1 && end !== null && end.finishedAtMs > sinceMs,
  );

const isFailing = (pod: ObservedPod, nowMs: UnixMs): boolean => {
  if (pod.runsToCompletion) return pod.facts.phase !== 'Succeeded' && pod.exit !== undefined;
  const isDown = !pod.facts.ready && !pod.isStarting;
  return isDown || hasCrashed(pod, nowMs - CRASHED_MS);
};

/** Returns whether a workload did not work just before the edit, and all its pods have become Ready since. */
const wasFixedBy = ({ atMs }: SharedEdit, consumer: Consumer, context: DependentFacts): boolean => {
  const { pods, workload } = consumer;
  const { versions, incidents = [] } = context;
  const wasReadyBefore = pods.some(({ readySinceMs }) => (readySinceMs ?? 0) < atMs - ROUNDING_MS);
  if (pods.length === 0 || wasReadyBefore) return false;

  // One way to show that it did not work: a recent release had replaced a known version, and had not served until the
  // edit came.
  const release = currentReleaseOf(consumer);
  const hasRecentRelease = release !== undefined && release.atMs > atMs - CORRECTED_MS;
  if (hasRecentRelease && versions?.before(workload.ref, release.atMs) !== undefined) {
    if (!versions.hasServed(release, atMs)) return true;
  }
  // Otherwise, an Incident must have begun before the edit and recovered after it.
  return incidents.some(
    ({ spec, status }) =>
      spec.subject.workload.uid === workload.ref.uid &&
      Date.parse(spec.since ?? '') < atMs - FAILED_BEFORE_MS &&
      Date.parse(status?.harm?.recoveredAt ?? '') > atMs,
  );
};

/** Says why a workload depends on an edit. Returns `undefined` if it does not. */
const reasonOf = (
  edit: SharedEdit,
  consumer: Consumer,
  context: DependentFacts,
): Dependent['reason'] | undefined => {
  const { object, ports, atMs } = edit;
  const { workload, addresses } = consumer;
  const versionMs = versionMsOf(consumer);
  // Only the pods of the current version show whether it works with the edit.
  const pods = consumer.pods.filter(({ facts }) => facts.createdAtMs > versionMs - 2 * ROUNDING_MS);
  // A workload that fails with the edit loses nothing by an undo.
  if (pods.length > 0 && pods.every((pod) => isFailing(pod, context.nowMs))) return undefined;
  const isNewerThanEdit = versionMs > atMs - ROUNDING_MS;
  if (object.kind === 'ConfigMap') {
    if (usesOfChange(edit, consumer).length === 0) return undefined;
    if (isNewerThanEdit) return 'Deployed';
    return wasFixedBy(edit, consumer, context) ? 'Fixed' : undefined;
  }

  // The object is a Service.
  if (ports.some((port) => addresses.includes(addressDigest(object.name, port)))) return 'Calls';
  // No setting has a new port. A version that was deployed after the edit and names the Service may still use one, for
  // example as a default in its code. `Infinity` selects its newest manifests.
  if (ports.length === 0 || !isNewerThanEdit || context.versions === undefined) return undefined;
  return needsOf(context.versions, workload.ref, Infinity).hosts.has(object.name)
    ? 'Calls'
    : undefined;
};

/**
 * Returns the keys of the workloads that fail because of the edit. Callers are left out: they have symptoms too, but
 * may need the edit.
 */
export const blamedIn = (
  weighed: readonly WeighedChange[],
  suspect: WeighedChange | undefined,
): readonly string[] => [
  ...new Set(
    weighed
      .filter(({ role }) => role === 'cause')
      .concat(suspect ?? [])
      .map(({ workload }) => keyOf(workload)),
  ),
];

const dependencyOf = (
  consumer: Consumer,
  edits: readonly SharedEdit[],
  context: DependentFacts,
): Dependent | undefined => {
  for (const edit of edits) {
    const reason = reasonOf(edit, consumer, context);
    if (reason === undefined) continue;
    return {
      workload: consumer.workload.ref,
      object: edit.object,
      reason,
      origin: consumer.origin,
      sinceMs: versionMsOf(consumer),
    };
  }
  return undefined;
};

/**
 * Returns each workload that depends on one of the edits, with the first such edit.
 * @param except the workloads that are rolled back too or fail with the edits, as `Kind/name`
 */
export const dependentsOf = (
  edits: readonly SharedEdit[],
  except: readonly string[],
  context: DependentFacts,
): readonly Dependent[] => {
  const [first] = edits;
  if (first === undefined) return [];
  const consumers = context.changes.consumers(first.object.namespace);
  // A Job, such as a hook of the deploy, does not start again, so an undo cannot break it.
  return consumers
    .filter(({ workload: { ref } }) => ref.kind !== JOBS.kind && !except.includes(keyOf(ref)))
    .flatMap((consumer) => dependencyOf(consumer, edits, context) ?? []);
};

/**
 * Returns whether a deploy has created a dependent, so that undoing the deploy removes it again. The change log does
 * not list new workloads, so this compares their origin and time.
 */
export const isCreatedBy = (
  { origin, sinceMs }: Dependent,
  deploy: { readonly origin?: ObjectName | undefined; readonly toMs: UnixMs },
): boolean =>
  origin !== undefined &&
  deploy.origin !== undefined &&
  keyOf(origin) === keyOf(deploy.origin) &&
  Math.abs(sinceMs - deploy.toMs) <= DEPLOY_MS.slow;

const VERBS: Readonly<Record<Dependent['reason'], string>> = {
  Deployed: 'has a version that never ran with the previous values of',
  Fixed: 'has worked only since the change to',
  Calls: 'depends on the new port of',
};

/** Describes the dependents in a clause. Returns `undefined` if there are none. */
export const dependentsText = ([first, ...others]: readonly Dependent[] = []):
  | string
  | undefined => {
  if (first === undefined) return undefined;
  const { workload, reason, object } = first;
  const more = others.length > 0 ? ` (and ${others.length} more)` : '';
  return `${workload.kind} ${workload.name}${more} ${VERBS[reason]} ${object.kind} ${object.name}`;
};

/**
 * Advises how to fix forward, because an undo would break the dependents. The command in that advice changes nothing.
 */
export const forwardStep = (dependents: readonly Dependent[] = []): ManualStep | undefined => {
  const [first] = dependents;
  if (first === undefined) return undefined;
  const { kind, namespace, name } = first.object;
  const fix =
    kind === 'Service'
      ? 'add the previous port beside the new one'
      : 'give the failing workload its own ConfigMap with the previous values';
  return {
    purpose: `${NOT_ALONE}, because ${dependentsText(dependents)}; ${fix}, or roll ${first.workload.name} back with it`,
    command: `kubectl describe ${kind.toLowerCase()}/${shellQuoted(name)} -n ${namespace}`,
    loses: 'nothing',
  };
};
