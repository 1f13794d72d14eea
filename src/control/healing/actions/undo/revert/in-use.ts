// SPDX-License-Identifier: Apache-2.0
/**
 * Asks for approval if pods may have worked with the settings that a revert takes back. Any setting may have changed
 * how data is written or who gets in, and no list of names can say which. So a waived revert runs without approval only
 * in the situations of `TAKES_BACK_NOTHING_IN_USE`.
 */

import { because, type Clause } from '../../../../../base/domain/actions/approval-case.ts';
import type { PodFacts } from '../../../../../base/domain/actions/healing.ts';
import { isHomeostatChange } from '../../../../../base/domain/diagnosis/change.ts';
import type { ReleaseEvidence } from '../../../../../base/domain/diagnosis/fault.ts';
import { listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { isBookkeeping } from '../settings/settings.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { isDeleted, type ObjectEdit } from './edits.ts';
import { pathsIn } from './fields.ts';
import { editsOf, hasStartedSince, type RevertInput, templatesOf, undoOf } from './pods.ts';

/** An exit within this time is a failed start, even if the pod was Ready, as it is without a readiness probe. */
export const AT_START_MS = 10_000;
/** A container that has run for longer has started, and may have worked without being Ready. */
const MAX_STARTUP_MS = 60_000;

/**
 * Matches the image, pull policy, probes, resources and ports of a container or init container, and anything below
 * them, such as `spec.template.spec.containers[web].resources.limits.memory`.
 */
const REVERSIBLE_CONTAINER_FIELD =
  /^spec\.template\.spec\.(initC|c)ontainers\[[^\]]+\]\.(image|imagePullPolicy|(readiness|liveness|startup)Probe|resources|ports)($|[.[])/;
const SERVICE_PORTS = /^spec\.ports($|[.[])/;
/** Captures the name of a pod's label or annotation. */
const POD_METADATA = /^spec\.template\.metadata\.(?:labels|annotations)\.(.+)$/;

/** Whether a field is no setting of the program, so that nothing the pods have done can depend on its value. */
const isReversibleField = (path: string): boolean => {
  // Of the object's own metadata, only kubectl's copy of its last manifest goes back.
  if (path.startsWith('metadata.')) return true;
  const [, labelOrAnnotation] = POD_METADATA.exec(path) ?? [];
  if (labelOrAnnotation !== undefined) return isBookkeeping(labelOrAnnotation);
  return REVERSIBLE_CONTAINER_FIELD.test(path) || SERVICE_PORTS.test(path);
};

const isReversibleEdit = (edit: ObjectEdit): boolean =>
  !isDeleted(edit) && pathsIn(edit).every(isReversibleField);

const onlyImagesProbesResourcesOrPortsGoBack = (facts: RevertInput): boolean =>
  editsOf(facts).every(isReversibleEdit);

/** The pods that have started with the change. An older pod counts if its container has restarted, and so read it. */
const podsWithChange = (facts: RevertInput): readonly PodFacts[] => {
  const { fromMs } = undoOf(facts);
  return facts.peers.filter((pod) => hasStartedSince(pod, fromMs));
};

/**
 * Whether the revert undoes at most one rollout. The evidence covers only the pods of the last template, so with more
 * rollouts, the pods of a template in between may have worked and be gone.
 */
const hadOneRollout = (facts: RevertInput): boolean => {
  const { fromMs } = undoOf(facts);
  const rollouts = facts.deploy?.changes.filter(
    (each) =>
      each.kind === 'Template' && each.atMs > fromMs - ROUNDING_MS && !isHomeostatChange(each),
  );
  return (rollouts?.length ?? 0) <= 1 && (facts.revert?.deploy?.count ?? 1) <= 1;
};

const hasNeverRun = ({ containers }: PodFacts): boolean =>
  containers.every(
    ({ startedAtMs, lastTermination, restartCount }) =>
      startedAtMs === null && lastTermination === null && restartCount === 0,
  );

/** Whether the new pods crash so early that they cannot have done any work, and none of their containers runs on. */
const exitsAtStart = (facts: RevertInput, release: ReleaseEvidence): boolean => {
  const { fault, startupExits, failsDuringStartup, longestRunMs = Infinity } = release;
  const wasNeverReady = (startupExits || failsDuringStartup) && !release.hasBeenReady;
  const allowedMs = wasNeverReady ? MAX_STARTUP_MS : AT_START_MS;
  // Only the template's own containers count. A sidecar that a webhook has injected reads none of the settings.
  const templateContainers = listAt(templatesOf(facts).from, 'spec', 'containers').map((each) =>
    textAt(each, 'name'),
  );
  const keepsRunning = podsWithChange(facts)
    .flatMap(({ containers }) => containers.filter(({ name }) => templateContainers.includes(name)))
    .some(({ startedAtMs }) => startedAtMs !== null && facts.nowMs - startedAtMs > allowedMs);
  return fault === 'crashes' && longestRunMs <= allowedMs && !keepsRunning;
};

/** Whether no pod with the change got past its start: its containers never ran, or they exit at once. */
const newPodsNeverStarted = (facts: RevertInput): boolean => {
  const { release } = facts;
  const pods = podsWithChange(facts);
  if (pods.length === 0 || !hadOneRollout(facts) || release?.requests === 'SomeSucceeded')
    return false;
  // The present pods may have replaced pods that did run, which only the evidence on the release remembers.
  if (pods.every(hasNeverRun)) return !release?.hasBeenReady && !release?.longestRunMs;
  return release !== undefined && exitsAtStart(facts, release);
};

const newPodsFailedEveryRequest = (facts: RevertInput): boolean =>
  facts.release?.requests === 'AllFailed' &&
  hadOneRollout(facts) &&
  podsWithChange(facts).every(({ templateHash }) => templateHash === facts.release?.template);

/** If any of these is true, no pod can have done work that depends on the changed settings. */
const TAKES_BACK_NOTHING_IN_USE: readonly ((facts: RevertInput) => boolean)[] = [
  onlyImagesProbesResourcesOrPortsGoBack,
  newPodsNeverStarted,
  newPodsFailedEveryRequest,
];

export const settingsInUse = (facts: RevertInput): Clause | null => {
  if (TAKES_BACK_NOTHING_IN_USE.some((isSafe) => isSafe(facts))) return null;
  const served = facts.release?.requests === 'SomeSucceeded' ? 'have served' : 'may have worked';
  return because(
    'SettingInUse',
    `pods ${served} with the changed settings: check that the previous ones fit what was written since, and undo no protection`,
  );
};
