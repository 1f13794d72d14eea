// SPDX-License-Identifier: Apache-2.0
/** Finds the workloads that have come to depend on the edit of a ConfigMap or Service, and that undoing it would break. No I/O. */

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
  isOwnChange,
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

/** A release that cannot start gets its missing setting within this time. */
const CORRECTED_MS = 3_600_000;
/** Without a readiness probe, a pod in a crash loop is Ready for a moment after each start. */
const CRASHED_MS = 30_000;
/** Objects have their times in whole seconds. */
const ROUNDING_MS = 1_000;
/** These do not change which settings a program needs. */
const INCIDENTAL =
  /\.template\.metadata\.|\]\.resources\.|\.spec\.(affinity|nodeSelector|tolerations|topologySpreadConstraints|priorityClassName|terminationGracePeriodSeconds)$/;

/** What is undone in one object. */
interface SharedEdit extends Pick<ObservedChange, 'object' | 'fields' | 'atMs'> {
  /** The ports that a Service would lose. */
  readonly ports: readonly string[];
}

interface Known {
  readonly changes: Pick<ChangeLog, 'consumers'>;
  readonly nowMs: UnixMs;
  /** Without these two, only what has happened since the edit counts. */
  readonly versions?: Versions | undefined;
  readonly incidents?: readonly Incident[];
}

export const isShared = ({ kind }: ObjectName): boolean =>
  kind === 'ConfigMap' || kind === 'Service';

/** Creating a deleted object again takes nothing away. @param changes the oldest first */
export const sharedEdits = (changes: readonly ObservedChange[]): readonly SharedEdit[] => {
  const edits = changes.filter(
    (each) =>
      isShared(each.object) && isEdit(each) && !isOwnChange(each) && each.operation !== 'Deleted',
  );
  return [...Map.groupBy(edits, ({ object }) => keyOf(object)).values()].flatMap((same) => {
    const fields = same.flatMap((each) => each.fields);
    const ofPorts = fields.filter(({ path }) => path === 'spec.ports');
    const [before = [], now = []] = [ofPorts[0]?.from, ofPorts.at(-1)?.to].map(
      (text): readonly string[] => text?.match(/\d+(?=:)/g) ?? [],
    );
    const ports = now.filter((port) => !before.includes(port));
    return same
      .slice(0, 1)
      .map(({ object, atMs, earliestMs = atMs }) => ({ object, fields, ports, atMs: earliestMs }));
  });
};

/** The last release that was not rolled back. */
const releaseOf = ({ templates }: Consumer): ObservedChange | undefined => {
  const kept: ObservedChange[] = [];
  for (const each of templates) {
    const fields = each.fields.filter(({ path }) => !INCIDENTAL.test(path));
    if (fields.length === 0 || isRestartOnly({ ...each, fields })) continue;
    // Undoing an undo brings the release back.
    if (isOwnChange(each) || (each.isUndo && kept.length > 0)) kept.pop();
    else kept.push(each);
  }
  return kept.at(-1);
};

const versionMsOf = (consumer: Consumer): UnixMs =>
  Math.max(consumer.workload.createdAtMs ?? 0, releaseOf(consumer)?.atMs ?? 0);

const hasCrashed = ({ facts }: ObservedPod, sinceMs: UnixMs): boolean =>
  facts.containers.some(
    ({ restartCount, lastTermination: end }) =>
      restartCount > 1 && end !== null && end.finishedAtMs > sinceMs,
  );

const isFailing = (pod: ObservedPod, nowMs: UnixMs): boolean =>
  pod.runsToCompletion
    ? pod.facts.phase !== 'Succeeded' && pod.exit !== undefined
    : !(pod.facts.ready || pod.isStarting) || hasCrashed(pod, nowMs - CRASHED_MS);

/** It did not work just before the edit, and all its pods have become Ready since. */
const wasFixedBy = ({ atMs }: SharedEdit, consumer: Consumer, known: Known): boolean => {
  const [{ pods, workload }, release] = [consumer, releaseOf(consumer)];
  if (
    pods.length === 0 ||
    pods.some(({ readySinceMs }) => (readySinceMs ?? 0) < atMs - ROUNDING_MS)
  )
    return false;
  const isUntried =
    release !== undefined &&
    release.atMs > atMs - CORRECTED_MS &&
    known.versions?.before(workload.ref, release.atMs) !== undefined &&
    !known.versions.hasServed(release, atMs);
  return (
    isUntried ||
    (known.incidents ?? []).some(
      ({ spec, status }) =>
        spec.subject.workload.uid === workload.ref.uid &&
        Date.parse(spec.since ?? '') < atMs - CRASHED_MS &&
        Date.parse(status?.harm?.recoveredAt ?? '') > atMs,
    )
  );
};

const reasonOf = (
  edit: SharedEdit,
  consumer: Consumer,
  known: Known,
): Dependent['reason'] | undefined => {
  const [{ object, ports, atMs }, { workload, addresses }] = [edit, consumer];
  const versionMs = versionMsOf(consumer);
  const pods = consumer.pods.filter(({ facts }) => facts.createdAtMs > versionMs - 2 * ROUNDING_MS);
  // What fails with the edit loses nothing without it.
  if (pods.length > 0 && pods.every((pod) => isFailing(pod, known.nowMs))) return undefined;
  const isNew = versionMs > atMs - ROUNDING_MS;
  if (object.kind === 'ConfigMap') {
    if (usesOfChange(edit, consumer).length === 0) return undefined;
    if (isNew) return 'Deployed';
    return wasFixedBy(edit, consumer, known) ? 'Fixed' : undefined;
  }
  const calls = (port: string): boolean =>
    addresses.includes(addressDigest(object.name, port)) ||
    (isNew &&
      known.versions !== undefined &&
      needsOf(known.versions, workload.ref, Infinity).hosts.has(object.name));
  return ports.some(calls) ? 'Calls' : undefined;
};

/** A caller also has symptoms, but may well need the edit. */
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

/** @param except the workloads that go back too or fail with the edits, as `Kind/name` */
export const dependentsOf = (
  edits: readonly SharedEdit[],
  except: readonly string[],
  known: Known,
): readonly Dependent[] =>
  (edits[0] ? known.changes.consumers(edits[0].object.namespace) : [])
    // A Job, such as a hook of the deploy, does not start again.
    .filter(({ workload: { ref } }) => ref.kind !== JOBS.kind && !except.includes(keyOf(ref)))
    .flatMap((consumer) =>
      edits
        .flatMap((edit) => {
          const reason = reasonOf(edit, consumer, known);
          return reason
            ? {
                workload: consumer.workload.ref,
                object: edit.object,
                reason,
                origin: consumer.origin,
                sinceMs: versionMsOf(consumer),
              }
            : [];
        })
        .slice(0, 1),
    );

/** The change log lacks a workload that a deploy has created. Undoing a named release removes it again. */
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

/** As a clause; `undefined`: there are none. */
export const dependentsText = ([first, ...others]: readonly Dependent[] = []): string | undefined =>
  first &&
  `${first.workload.kind} ${first.workload.name}${others.length > 0 ? ` (and ${others.length} more)` : ''} ${VERBS[first.reason]} ${first.object.kind} ${first.object.name}`;

/** The advice that replaces an undo. Its command only reads. */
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
