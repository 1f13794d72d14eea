// SPDX-License-Identifier: Apache-2.0
/** A quarantine or a kill switch looks exactly like a fault, so a revert asks, except in one case. Pure. */

import { AUTO_REVERT, RESTARTED_BY } from '../../../../base/domain/marks.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { helmReleaseOf } from '../../execute/shared/deploy/owner-command.ts';
import { serves } from '../../execute/shared/rollout/progress.ts';
import { fieldsText, writtenFields } from './fields.ts';
import {
  editsOf,
  type Facts,
  hasStartedSince,
  needsRestart,
  replacesPods,
  restarts,
} from './pods.ts';

/** One exit may be a dependency that was not up yet. */
export const MIN_CRASHES = 2;

/** Of the reason in a HealingAction, and the least part of it that is left to the fields. */
const MAX_LENGTH = { reason: 960, fields: 400 } as const;

/** The pods that have not read the ConfigMap show that nothing else is wrong. */
const isAutomatic = (facts: Facts): boolean => {
  const { revert, peers, policyParams, workload } = facts;
  const [edit, ...others] = editsOf(facts).filter(({ checksums }) => !checksums);
  if (edit?.object.kind !== 'ConfigMap' || others.length > 0) return false;
  const { true: started = [], false: old = [] } = Object.groupBy(
    peers.filter(({ deleting }) => !deleting),
    (pod) => String(hasStartedSince(pod, edit.atMs)),
  );
  return (
    Object(policyParams).automatic === true &&
    textAt(revert?.live[0], 'metadata', 'annotations', AUTO_REVERT) === 'true' &&
    workload.rollout !== null &&
    workload.argo === undefined &&
    old.length > 0 &&
    old.every(({ ready }) => ready) &&
    started.every(({ ready }) => !ready) &&
    started.some(
      ({ createdAtMs, containers }) =>
        createdAtMs > edit.atMs - 1_000 &&
        containers.some(({ restartCount }) => restartCount >= MIN_CRASHES),
    )
  );
};

/** The earlier HealingActions for the same values. */
export const earlierReverts = ({ history, record, revert }: Facts) =>
  history.filter(({ name, digest }) => name !== record.name && digest === revert?.digest);

/** Helm waits only for readiness, so after a revert it records a failing upgrade as deployed. */
const helmNote = (facts: Facts, isRepeat: boolean): string | undefined => {
  const [edit] = editsOf(facts);
  const release = edit && helmReleaseOf(facts.revert?.live[0] ?? edit.manifest, edit.manager);
  if (edit === undefined || release === undefined) return undefined;
  // The previous revision may have the same values.
  const command = isRepeat
    ? `\`helm rollback ${release} REVISION\`, with a good one from \`helm history\``
    : `\`helm rollback ${release}\``;
  const mayWait =
    facts.peers.some((pod) => serves(pod) && !hasStartedSince(pod, edit.atMs)) &&
    !facts.peers.every(serves);
  return mayWait
    ? `the previous pods still serve, and Helm may be waiting: after a revert it records the upgrade as deployed, so it is better to let it fail and, unless it rolls back itself, run ${command}`
    : `Helm keeps the changed values until you correct them or run ${command}`;
};

const consequenceOf = (facts: Facts): string | false => {
  const { name } = facts.workload.ref;
  if (restarts(facts)) return `the pods of ${name} are replaced, by the annotation ${RESTARTED_BY}`;
  if (needsRestart(facts)) return `restart ${name} yourself afterwards`;
  return replacesPods(facts) && `the pods of ${name} are replaced`;
};

export const approvalReason = (facts: Facts): string | null => {
  const { revert, workload, peers } = facts;
  const earlier = earlierReverts(facts).findLast(
    ({ actedAtMs, phase }) => actedAtMs !== null && phase !== 'Blocked',
  );
  const doubts = [
    earlier && `the change came back after HealingAction ${earlier.name} had reverted it`,
    replacesPods(facts) &&
      peers.some(whyStateful) &&
      `the pods of ${workload.ref.name} may hold data`,
    ...(revert?.doubts ?? []),
  ].filter(Boolean);
  if (doubts.length === 0 && isAutomatic(facts)) return null;
  const why = `${revert?.summary} before the failure, but that may have been intended`;
  const rest = [consequenceOf(facts), helmNote(facts, earlier !== undefined), ...doubts].filter(
    Boolean,
  );
  const room = Math.max(MAX_LENGTH.fields, MAX_LENGTH.reason - rest.join('; ').length);
  const what = `the revert restores ${fieldsText(writtenFields(editsOf(facts), revert?.key ?? ''), room)}`;
  const text = [why, what, ...rest].join('; ');
  // The Incident lists the changes too.
  return text.length <= MAX_LENGTH.reason ? text : [what, ...rest].join('; ');
};
