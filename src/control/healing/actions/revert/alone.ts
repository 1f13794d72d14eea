// SPDX-License-Identifier: Apache-2.0
/** What a revert needs to run without approval, once its step waives UndoesDeploy. Pure. */

import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import {
  because,
  type Clause,
  type Clauses,
} from '../../../../base/domain/actions/approval-case.ts';
import { serves } from '../../../../base/domain/actions/healing.ts';
import { failsMoreThanOnePod, NOT_BY_POD } from '../../../../base/domain/actions/trial.ts';
import { isOwnChange, isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import { isDeployTool } from '../../../../base/domain/diagnosis/deploy.ts';
import type { ReleaseEvidence } from '../../../../base/domain/diagnosis/fault.ts';
import { RESPONSES_STOPPED } from '../../../../base/domain/evidence/outage.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { listAt } from '../../../../kubernetes/objects/raw-json.ts';
import { signalDoubts } from '../../../safety/signal-trust.ts';
import { whyMistimedSince } from '../../diagnose/release/timing.ts';
import { isCompeting, verdictOn } from '../../diagnose/release/verdict.ts';
import { actedRecently, rolloutRisks } from '../../execute/shared/alone.ts';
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

/** As `rollback.startupGrace` in the recommended policy. */
const STARTUP_GRACE_MS = 300_000;

const editsTo = (facts: RevertInput, kind: string): readonly ObjectEdit[] =>
  editsOf(facts).filter(({ object }) => object.kind === kind);

/** The compared pods must differ from the previous ones in nothing that stays. */
const comparesOnlyUndoneChanges = (facts: RevertInput, { template }: ReleaseEvidence): boolean => {
  const { fromMs } = undoOf(facts);
  const compared = facts.peers.filter(({ templateHash }) => templateHash === template);
  const keepsRelease =
    !restoresTemplate(facts) &&
    facts.deploy?.changes.some(
      (each) =>
        each.kind === 'Template' &&
        each.atMs > fromMs - 1_000 &&
        !isRestartOnly(each) &&
        !isOwnChange(each),
    );
  return (
    !keepsRelease &&
    compared.length > 0 &&
    compared.every(({ createdAtMs }) => createdAtMs > fromMs - 2_000)
  );
};

/** The verdict of a rollback, in which what goes back with the template is no other change. */
const verdictOnDeploy = (facts: RevertInput, release: ReleaseEvidence) => {
  const restored = editsOf(facts).map(({ object }) => keyOf(object));
  const { own = [], ofDependencies = [] } = facts.changes ?? {};
  const stays = ({ object }: (typeof own)[number]): boolean =>
    object.kind !== 'ConfigMap' || !restored.includes(keyOf(object));
  const isCovered = release.editedConfigMaps?.every((name) =>
    editsTo(facts, 'ConfigMap').some(({ object }) => object.name === name),
  );
  return verdictOn({
    ...facts,
    read: {},
    params: {},
    release: isCovered ? { ...release, alternatives: [] } : release,
    changes: { own: own.filter(stays), ofDependencies: ofDependencies.filter(stays) },
  });
};

/** What passes for a contrast, although a fault that merely came soon after the deploy looks the same. */
const mayBeCoincidence = (
  { evidence, peers }: RevertInput,
  { fault, longestRunMs = 0, startupExits, failsDuringStartup }: ReleaseEvidence,
): string | false => {
  if (fault === 'crashes')
    return (
      !(startupExits || failsDuringStartup) &&
      longestRunMs > AT_START_MS &&
      'the new pods were Ready for a while before they crashed'
    );
  const { errorShare = 1, [NOT_BY_POD]: isMixed } = evidence?.measures ?? {};
  const { length } = peers.filter(serves);
  return (
    isMixed !== undefined &&
    length > 1 &&
    !failsMoreThanOnePod(errorShare, length) &&
    'one bad replica would fail as many requests'
  );
};

const whyNoContrast = (facts: RevertInput): Clause | null => {
  const { release, isUnconfirmed, peers, nowMs, workload } = facts;
  if (!release || isUnconfirmed || !comparesOnlyUndoneChanges(facts, release))
    return because('NoContrast', 'no comparison of pods shows that the change is the cause');
  const { verdict, check, text } = verdictOnDeploy(facts, release);
  if (verdict === 'Pending') return { reason: 'NoContrast', text, isDue: true };
  if (verdict !== 'Cause') return because(isCompeting(check) ? 'OtherCause' : 'NoContrast', text);
  const { fromMs } = undoOf(facts);
  const mistimed = whyMistimedSince(fromMs, facts);
  const mayStart =
    release.startupExits !== undefined && peers.some(serves) && nowMs < fromMs + STARTUP_GRACE_MS;
  return because(
    'NoContrast',
    mistimed
      ? `${workload.ref.name} ${mistimed}`
      : mayBeCoincidence(facts, release) ||
          ((mayStart || release.isCold === true) && 'the new pods may still be starting'),
  );
};

/** Any fault that begins within seconds of the new pods' first requests looks like one that they have had from the start. */
const isOnlyBeforeAndAfter = ({ release }: RevertInput): boolean =>
  (release?.fault === 'errors' || release?.fault === 'latency') && !release.isSideBySide;

/** A selector that matches nothing is how a workload is quarantined, and a port that is gone may have been withdrawn. */
const isOnlyWrongPort = ({ fields }: ObjectEdit): boolean =>
  fields.every(
    ({ path, healthy, changed }) =>
      path[0] === 'metadata' ||
      (path.join('.') === 'spec.ports' && listAt(healthy).length === listAt(changed).length),
  );

const whyIntended = (facts: RevertInput, isSeenByKubernetes: boolean): string | false => {
  const maps = editsTo(facts, 'ConfigMap');
  if (scalingOf(facts)?.changed === 0) return 'a scaling to zero is seldom a mistake';
  if (editsOf(facts).some(isDeleted)) return 'a deletion is seldom a mistake';
  if (!editsTo(facts, 'Service').every(isOnlyWrongPort))
    return 'the Service may have been cut off on purpose';
  if (facts.evidence?.outage?.reason === RESPONSES_STOPPED)
    return 'the responses may have been stopped on purpose';
  const isByHand = [...(isSeenByKubernetes ? [] : maps), ...editsTo(facts, 'Service')].some(
    ({ manager }) => !isDeployTool(manager),
  );
  return isByHand && 'an edit by hand may be a kill switch';
};

export const whyNotAlone = (facts: RevertInput): Clauses => {
  const { revert, release, evidence, workload, configMapReads, migrationLogs } = facts;
  const isNamed = revert?.isNamedByKubernetes === true;
  const isSeenByKubernetes = isNamed || release?.fault === 'crashes';
  const undo = actedRecently(facts).findLast(({ action }) => isUndo(action));
  return [
    because('MayBeIntended', whyIntended(facts, isSeenByKubernetes)),
    settingsInUse(facts),
    isNamed ? null : whyNoContrast(facts),
    because(
      'NotSideBySide',
      !isNamed &&
        isOnlyBeforeAndAfter(facts) &&
        'no previous pod was seen to serve well while the new ones had the fault',
    ),
    because(
      'OtherCause',
      (revert?.workloads?.length ?? 1) > 1 &&
        'nothing shows that all of its workloads have to go back',
    ),
    // The contrast is then one of requests, whichever symptom the plan has.
    ...(isSeenByKubernetes ? [] : signalDoubts({ ...evidence, detector: 'ErrorRate' }, facts)),
    ...(replacesPods(facts) ? rolloutRisks(facts, predict(facts)) : []),
    because(
      'PartialUndo',
      needsRestart(facts) && !restarts(facts) && 'the pods keep the changed values',
    ),
    because('ChangeRepeated', undo && `HealingAction ${undo.name} has undone a change before`),
    because(
      'Migration',
      migrationLogs?.unread &&
        `the log of pod ${migrationLogs.unread} could not be read, and may show a migration`,
    ),
    because('GitConsent', isFromGit(facts) && 'the change comes from Git'),
    because('ArgoRollout', workload.argo && 'the Rollout would be promoted without its steps'),
    because(
      'UnreadConfigMap',
      !isNamed &&
        configMapReads?.every(({ readMs }) => readMs !== null) !== true &&
        'a ConfigMap could not be read',
    ),
  ];
};
