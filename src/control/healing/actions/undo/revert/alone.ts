// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the reasons to ask that remain when a policy step waives `UndoesDeploy`. With none left, the revert runs
 * without approval.
 *
 * The main requirement is a "contrast": pods with the change fail, and pods without it do not. No contrast is needed
 * where Kubernetes itself reports a reason to which the change leads.
 */

import { isUndo } from '../../../../../base/domain/actions/action-traits.ts';
import {
  because,
  type Clause,
  type Clauses,
} from '../../../../../base/domain/actions/approval-case.ts';
import { serves } from '../../../../../base/domain/actions/healing.ts';
import { failsMoreThanOnePod, NOT_BY_POD } from '../../../../../base/domain/actions/trial.ts';
import { isHomeostatChange, isRestartOnly } from '../../../../../base/domain/diagnosis/change.ts';
import { isDeployTool } from '../../../../../base/domain/diagnosis/deploy.ts';
import type { ReleaseEvidence } from '../../../../../base/domain/diagnosis/fault.ts';
import { restsOnResponses } from '../../../../../base/domain/evidence/outage.ts';
import { durationMs } from '../../../../../base/domain/text/duration.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { listAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { signalDoubts } from '../../../../safety/signal-trust.ts';
import { exitsAtStart } from '../../../diagnose/release/slow-start.ts';
import { STARTUP_GRACE, whyMistimedSince } from '../../../diagnose/release/timing.ts';
import { isCompeting, verdictOn } from '../../../diagnose/release/verdict.ts';
import { actedRecently, rolloutRisks } from '../../../execute/shared/alone.ts';
import { takesBackImage, unreadLogWarning } from '../data/migration.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { isDeleted, type ObjectEdit } from './edits.ts';
import { isFromGit } from './git.ts';
import { AT_START_MS, settingsInUse } from './in-use.ts';
import {
  editsOf,
  needsRestart,
  predict,
  type RevertInput,
  replacesPods,
  restarts,
  restoresTemplate,
  scalingOf,
  undoOf,
} from './pods.ts';

/** A pod that was created this long before the recorded time of a deploy still counts as part of it. */
const CREATION_SLACK_MS = 2_000;

const editsTo = (facts: RevertInput, kind: string): readonly ObjectEdit[] =>
  editsOf(facts).filter(({ object }) => object.kind === kind);

/**
 * Whether the failing pods differ from the previous pods only in what the revert undoes. They must all have been
 * created since the undone change. And no release from that time may stay in place, or it could be the real cause.
 */
const comparesOnlyUndoneChanges = (facts: RevertInput, { template }: ReleaseEvidence): boolean => {
  const { fromMs } = undoOf(facts);
  const compared = facts.peers.filter(({ templateHash }) => templateHash === template);
  const keepsRelease =
    !restoresTemplate(facts) &&
    facts.deploy?.changes.some(
      (each) =>
        each.kind === 'Template' &&
        each.atMs > fromMs - ROUNDING_MS &&
        !isRestartOnly(each) &&
        !isHomeostatChange(each),
    );
  return (
    !keepsRelease &&
    compared.length > 0 &&
    compared.every(({ createdAtMs }) => createdAtMs > fromMs - CREATION_SLACK_MS)
  );
};

/**
 * Judges the release as a rollback does. For a rollback, an edited ConfigMap is a competing cause, since it would stay.
 * A revert restores it, so the ConfigMaps that go back are hidden from the verdict.
 */
const verdictOnDeploy = (facts: RevertInput, release: ReleaseEvidence) => {
  const restored = editsOf(facts).map(({ object }) => keyOf(object));
  const { own = [], ofDependencies = [] } = facts.changes ?? {};
  const mayCompete = ({ object }: (typeof own)[number]): boolean =>
    object.kind !== 'ConfigMap' || !restored.includes(keyOf(object));
  const restoresAllEdited = release.editedConfigMaps?.every((name) =>
    editsTo(facts, 'ConfigMap').some(({ object }) => object.name === name),
  );
  return verdictOn({
    ...facts,
    read: {},
    params: {},
    release: restoresAllEdited ? { ...release, alternatives: [] } : release,
    changes: { own: own.filter(mayCompete), ofDependencies: ofDependencies.filter(mayCompete) },
  });
};

/** Says why the contrast could also come from an unrelated fault that began soon after the deploy. */
const mayBeCoincidence = (
  { evidence, peers }: RevertInput,
  { fault, longestRunMs = 0, startupExits, failsDuringStartup }: ReleaseEvidence,
): string | null => {
  if (fault === 'crashes') {
    const crashesAtStart = startupExits || failsDuringStartup;
    return !crashesAtStart && longestRunMs > AT_START_MS
      ? 'the new pods were Ready for a while before they crashed'
      : null;
  }
  // If requests are counted only for all pods together, as by an ingress, a small share of errors may come from one
  // broken pod and not from the deploy.
  const { errorShare = 1, [NOT_BY_POD]: notByPod } = evidence?.measures ?? {};
  const servingCount = peers.filter(serves).length;
  const isCountedForAllPods = notByPod !== undefined;
  const mayBeOneReplica =
    isCountedForAllPods && servingCount > 1 && !failsMoreThanOnePod(errorShare, servingCount);
  return mayBeOneReplica ? 'one bad replica would fail as many requests' : null;
};

/** Returns the first reason why the comparison of pods does not prove the change to be the cause; `null` if it does. */
const whyNoContrast = (facts: RevertInput): Clause | null => {
  const { release, isUnconfirmed, peers, nowMs, workload } = facts;
  if (!release || isUnconfirmed || !comparesOnlyUndoneChanges(facts, release))
    return because('NoContrast', 'no comparison of pods shows that the change is the cause');
  const { verdict, check, text } = verdictOnDeploy(facts, release);
  // `isDue` says that the missing evidence is expected within minutes.
  if (verdict === 'Pending') return { reason: 'NoContrast', text, isDue: true };
  if (verdict !== 'Cause') return because(isCompeting(check) ? 'OtherCause' : 'NoContrast', text);
  const { fromMs } = undoOf(facts);
  // The verdict blames the release. The remaining checks look for ways in which it may be wrong.
  const mistimed = whyMistimedSince(fromMs, facts);
  if (mistimed) return because('NoContrast', `${workload.ref.name} ${mistimed}`);
  const coincidence = mayBeCoincidence(facts, release);
  if (coincidence) return because('NoContrast', coincidence);
  // New pods that exit before they are Ready may be waiting for a dependency. While other pods serve, they get time.
  const isWithinStartupGrace =
    exitsAtStart(release) && peers.some(serves) && nowMs < fromMs + durationMs(STARTUP_GRACE);
  if (isWithinStartupGrace || release.isCold === true)
    return because('NoContrast', 'the new pods may still be starting');
  return null;
};

/**
 * Whether old and new pods were compared only one after the other. An unrelated fault that begins with the first
 * requests of the new pods then looks like their own.
 */
const isOnlyBeforeAndAfter = ({ release }: RevertInput): boolean =>
  (release?.fault === 'errors' || release?.fault === 'latency') && !release.isSideBySide;

/**
 * Whether the edit of a Service only changed existing ports. A changed selector may quarantine a workload, and a
 * removed port may have been withdrawn on purpose.
 */
const isOnlyWrongPort = ({ fields }: ObjectEdit): boolean =>
  fields.every(
    ({ path, healthy, changed }) =>
      // The only restored metadata is kubectl's copy of the last manifest, which has no effect on traffic.
      path[0] === 'metadata' ||
      (path.join('.') === 'spec.ports' && listAt(healthy).length === listAt(changed).length),
  );

/** Says why the change may have been made on purpose; `false` if nothing suggests that. */
const whyIntended = (facts: RevertInput, isSeenByKubernetes: boolean): string | false => {
  const configMapEdits = editsTo(facts, 'ConfigMap');
  if (scalingOf(facts)?.changed === 0) return 'a scaling to zero is seldom a mistake';
  if (editsOf(facts).some(isDeleted)) return 'a deletion is seldom a mistake';
  if (!editsTo(facts, 'Service').every(isOnlyWrongPort))
    return 'the Service may have been cut off on purpose';
  if (restsOnResponses(facts.evidence?.outage))
    return 'the responses may have been stopped on purpose';
  // An operator on call may edit a ConfigMap or Service by hand to switch something off. That is unlikely for a
  // ConfigMap edit after which pods crash or cannot start, so such an edit is left out.
  const possibleSwitches = [
    ...(isSeenByKubernetes ? [] : configMapEdits),
    ...editsTo(facts, 'Service'),
  ];
  const isByHand = possibleSwitches.some(({ manager }) => !isDeployTool(manager));
  return isByHand && 'an edit by hand may be a kill switch';
};

export const whyNotAlone = (facts: RevertInput): Clauses => {
  const { revert, release, evidence, workload, configMapReads } = facts;
  // "Named": Kubernetes reports a reason to which exactly this change leads, such as a missing ConfigMap key.
  const isNamedByKubernetes = revert?.isNamedByKubernetes === true;
  // "Seen" is weaker: the fault shows in the objects' status, so it does not rest on request metrics.
  const isSeenByKubernetes = isNamedByKubernetes || release?.fault === 'crashes';
  const earlierUndo = actedRecently(facts).findLast(({ action }) => isUndo(action));
  const hasSeveralWorkloads = (revert?.workloads?.length ?? 1) > 1;
  const hasReadAllConfigMaps = configMapReads?.every(({ readMs }) => readMs !== null) === true;
  return [
    because('MayBeIntended', whyIntended(facts, isSeenByKubernetes)),
    settingsInUse(facts),
    isNamedByKubernetes ? null : whyNoContrast(facts),
    because(
      'NotSideBySide',
      !isNamedByKubernetes &&
        isOnlyBeforeAndAfter(facts) &&
        'no previous pod was seen to serve well while the new ones had the fault',
    ),
    because(
      'OtherCause',
      hasSeveralWorkloads && 'nothing shows that all of its workloads have to go back',
    ),
    // Unless Kubernetes sees the fault, the contrast rests on request metrics, whichever symptom the plan has.
    ...(isSeenByKubernetes ? [] : signalDoubts({ ...evidence, detector: 'ErrorRate' }, facts)),
    ...(replacesPods(facts) ? rolloutRisks(facts, predict(facts)) : []),
    because(
      'PartialUndo',
      needsRestart(facts) && !restarts(facts) && 'the pods keep the changed values',
    ),
    because(
      'ChangeRepeated',
      earlierUndo && `HealingAction ${earlierUndo.name} has undone a change before`,
    ),
    because('Migration', takesBackImage(undoOf(facts)) && unreadLogWarning(facts)),
    because('GitConsent', isFromGit(facts) && 'the change comes from Git'),
    because('ArgoRollout', workload.argo && 'the Rollout would be promoted without its steps'),
    because(
      'UnreadConfigMap',
      !isNamedByKubernetes && !hasReadAllConfigMaps && 'a ConfigMap could not be read',
    ),
  ];
};
