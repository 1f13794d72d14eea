// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps `Incident.status.gitBaseline` current until a rollback or a revert suspends reconciliation. The baseline
 * describes the bad release in Git, so that a later fix can be recognized. It is read ahead of time, so that no guard
 * waits for a Git host.
 */
import { actionOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import { SUSPENDED_BY } from '../../../base/domain/cluster/marks.ts';
import { collectionOf, isSuspendable } from '../../../base/domain/cluster/workload-kinds.ts';
import type { Task } from '../../../base/domain/runtime/tasks.ts';
import { isSameStatus } from '../../../kubernetes/client/write-status.ts';
import { isSuspending, restoredAtMs } from '../../../kubernetes/objects/healing-action.ts';
import { at } from '../../../kubernetes/objects/raw-json.ts';
import { readObject } from '../../gather/reads.ts';
import { readBaseline } from '../../gitops/baseline.ts';
import { deployHashOf } from '../../gitops/suspension.ts';
import { recordGitBaseline } from '../../incidents/writer.ts';
import { ofOccurrence } from '../diagnose/grouping/recurrence.ts';
import type { HealingPorts } from '../ports.ts';

export const maySuspend = ({ spec }: HealingPolicy): boolean =>
  spec.actions.some((step) => at(actionOf(step).params, 'git') === 'Suspend');

/**
 * Returns whether the baseline must no longer change, because the release was undone. That also holds after the
 * suspension has ended: an occurrence gets only one rollback, and a deploy only one revert.
 */
const isFinal = ({ state }: HealingPorts, incident: Incident): boolean => {
  const { namespace, name } = incident.metadata;
  const actions = state.actions(namespace).filter(({ spec }) => spec.incidentRef.name === name);
  // A restore from before the recorded deploy undid an earlier one. Without a deploy this is 0, so any restore counts.
  const deployedMs = Date.parse(incident.status?.source?.deploy?.time ?? '') || 0;
  return ofOccurrence(incident, actions).some(
    (each) => isSuspending(each) || (restoredAtMs(each) ?? 0) > deployedMs,
  );
};

/** Reads the baseline of the Incident's release again, and stores it if it has changed and may still change. */
const refresh = async (ports: HealingPorts, incident: Incident): Promise<void> => {
  const { metadata, spec, status } = incident;
  const workload = { ...spec.subject.workload, namespace: metadata.namespace };
  const { kind, namespace, name } = workload;
  const live = await readObject(ports, { ...collectionOf(kind), namespace, name });
  if (live.kind === 'unknown' || live.value === null || status?.source === undefined) return;
  const deployHash = deployHashOf(status.source.deploy);
  // Without a `deployHash`, the source is a release, which a rollback undoes. The workload's label shows that such a
  // rollback has begun, even if the watch does not show its HealingAction yet.
  if (!deployHash && at(live.value, 'metadata', 'labels', SUSPENDED_BY) !== undefined) return;
  const next = {
    ...(await readBaseline(ports, status.source, workload, live.value)),
    ...(deployHash && { deployHash }),
  };
  const before = status.gitBaseline;
  // A baseline with a `refusal` cannot be used. That can be temporary, as while the host fails or the application is
  // between two commits, so it does not replace a usable baseline of the same release.
  const wouldLoseBaseline =
    next.refusal !== undefined &&
    before?.templateHash === next.templateHash &&
    before.deployHash === deployHash &&
    before.refusal === undefined;
  if (wouldLoseBaseline || isSameStatus(before, next)) return;
  // The host may have taken so long that a rollback has begun.
  if (isFinal(ports, incident)) return;
  await recordGitBaseline(ports.cluster, metadata, next);
};

/** Lists the Incidents about a release from Git that a policy may still suspend. */
export const baselineTasks = (ports: HealingPorts): readonly Task[] => {
  const { state } = ports;
  return state
    .incidents()
    .filter(({ status }) => status?.source !== undefined && status.state !== 'Resolved')
    .filter(
      ({ spec, status }) => status?.source?.deploy || isSuspendable(spec.subject.workload.kind),
    )
    .filter((each) => !isFinal(ports, each))
    .filter(({ metadata: { namespace } }) =>
      state.policies().some((each) => each.metadata.namespace === namespace && maySuspend(each)),
    )
    .map((each) => ({ namespace: each.metadata.namespace, run: () => refresh(ports, each) }));
};
