// SPDX-License-Identifier: Apache-2.0
/** Finds the changes that the objects still show, and weighs them as the operator does. */

import { isHealable } from '../../base/domain/cluster/workload-kinds.ts';
import { isRestartOnly, type WorkloadChange } from '../../base/domain/diagnosis/change.ts';
import type { FaultFacts } from '../../base/domain/diagnosis/changes/facts.ts';
import { suspectsAmong, verdictsOn } from '../../base/domain/diagnosis/changes/verdict.ts';
import { DEPLOY_MS, isSameDeploy } from '../../base/domain/diagnosis/deploy.ts';
import { sharedWaitOf } from '../../base/domain/diagnosis/pod-wait.ts';
import { isProgramFailure } from '../../base/domain/evidence/outage.ts';
import { possibleMigration } from '../../control/healing/actions/undo/data/changed-data.ts';
import { withTimeToUpgrade } from '../../control/healing/actions/undo/data/data-upgrade.ts';
import {
  changedChecksum,
  lastManagerOf,
  usedBy,
} from '../../control/healing/actions/undo/rollback/other-half.ts';
import { ignoredMigrations } from '../../control/healing/actions/undo/rollback/part.ts';
import type { Finding } from '../../control/healing/detect/availability/finding.ts';
import { lostLimit } from '../../control/healing/diagnose/release/lost-limit.ts';
import {
  planRollback,
  type RollbackPlan,
  reads,
  undoOf,
} from '../../control/healing/diagnose/release/revisions.ts';
import { startingWithData } from '../../control/safety/pod-data.ts';
import { ADAPTERS } from '../../kubernetes/objects/changes/adapters.ts';
import { changedFields } from '../../kubernetes/objects/changes/fields.ts';
import { configMapsOf } from '../../kubernetes/objects/configuration.ts';
import type { Inventory } from './inventory.ts';
import type { Subject } from './subjects.ts';

export interface LastChange {
  readonly change: WorkloadChange;
  readonly isSuspect: boolean;
  /** Present if the change is a suspected release. */
  readonly plan?: RollbackPlan;
  /** What else that release changed, which may be the cause and which a rollback would leave. */
  readonly otherHalf?: string | undefined;
  /** Why that release must not be undone. */
  readonly obstacle?: string | null;
}

const MAX_CONFIG_MAPS = 8;
/** A fault is dated by a pod, whose cause may have been written a moment later. */
const SLACK_MS = 5_000;

const readRelease = async (inventory: Inventory, { workload, pods }: Subject) => {
  if (workload.isInferred || !isHealable(workload.ref.kind)) return undefined;
  const places = reads(workload);
  const entries = Object.entries(places).map(async ([key, { resource, ...place }]) => {
    const found = await inventory.whole(resource, place);
    return [key, place.name === undefined ? found : found[0]] as const;
  });
  const read = Object.fromEntries(await Promise.all(entries));
  const plan = planRollback({ read, workload, peers: pods.map(({ facts }) => facts) });
  if (typeof plan === 'string' || Number.isNaN(plan.from.createdAtMs)) return undefined;
  const { from, to } = plan;
  const [, adapter] = ADAPTERS.get(places['workload']?.resource ?? '') ?? [];
  const [before = {}, now = {}] = [to, from].map(({ template }) =>
    adapter?.fields({ spec: { template } }),
  );
  // Nothing dates the return to an older revision, and undoing that would bring back what was rolled back.
  if (from.createdAtMs < to.createdAtMs) return undefined;
  const change: WorkloadChange = {
    kind: 'Template',
    object: workload.ref,
    operation: 'Updated',
    fields: changedFields(before, now).filter(({ path }) => !path.endsWith('pod-template-hash')),
    manager: '',
    atMs: from.createdAtMs,
    effectiveMs: from.createdAtMs,
  };
  return { plan, change };
};

const otherHalfOf = (
  plan: RollbackPlan,
  { reason }: Finding,
  changes: readonly WorkloadChange[],
): string | undefined => {
  // An abort leaves the template to its owner, and a container that never ran has read no setting.
  if (plan.isAbort || !isProgramFailure(reason)) return undefined;
  const release = { manager: lastManagerOf(plan), atMs: plan.from.createdAtMs };
  const edit = changes.find(
    (each) =>
      each.operation === 'Updated' &&
      usedBy(plan.to).some(
        ({ kind, name }) => kind === each.object.kind && name === each.object.name,
      ) &&
      (isSameDeploy(each, release) || Math.abs(each.atMs - release.atMs) <= DEPLOY_MS.usual),
  );
  if (edit) return `ConfigMap ${edit.object.name}`;
  const checksum = changedChecksum(plan, 'ConfigMap') ?? changedChecksum(plan, 'Secret');
  return checksum && `its configuration (${checksum})`;
};

/** The checks of `rollback` that the objects can answer. */
const whyNoUndo = (
  { workload, pods }: Subject,
  plan: RollbackPlan,
  { nowMs, state }: Inventory,
): string | null => {
  const peers = pods.map(({ facts }) => facts);
  const deploy = { jobs: state.changes.jobs.in(workload.ref.namespace) };
  const undo = undoOf(plan, { nowMs, workload, peers, deploy });
  const migration = possibleMigration({ undo, ignores: ignoredMigrations(plan, { peers }) });
  return (
    startingWithData(withTimeToUpgrade(undo), nowMs) ??
    (migration &&
      `${migration} may have migrated data, so the previous image may not work any more: deploy a fix`) ??
    lostLimit(undo)
  );
};

export const readLastChange = async (
  inventory: Inventory,
  subject: Subject,
  finding: Finding,
): Promise<LastChange | undefined> => {
  const {
    workload: { ref },
    pods,
  } = subject;
  const { namespace } = ref;
  const { changes } = inventory.state;
  const [release] = await Promise.all([
    readRelease(inventory, subject),
    ...configMapsOf(pods)
      .slice(0, MAX_CONFIG_MAPS)
      .map(async (name) => {
        for (const raw of await inventory.whole('configmaps', { namespace, name }))
          changes.see('configmaps', namespace, name, raw);
      }),
  ]);
  const all = [...changes.of(ref, 0), ...(release ? [release.change] : [])]
    // What was installed with the workload has not changed.
    .filter(
      ({ operation, atMs }) =>
        operation !== 'Created' || atMs > (subject.workload.createdAtMs ?? Infinity) + SLACK_MS,
    )
    .sort((a, b) => b.atMs - a.atMs);
  const older = pods.filter(({ facts }) => facts.templateHash !== release?.plan.from.hash);
  const isOlderFailing = older.some(({ trouble }) => trouble !== undefined);
  const isStuckRelease =
    release !== undefined && !isOlderFailing && older.some(({ facts }) => facts.ready);
  const fault: FaultFacts = {
    onsetMs: finding.sinceMs,
    untilMs: finding.sinceMs + SLACK_MS,
    kind: isStuckRelease && isProgramFailure(finding.reason) ? 'Rollout' : 'Unavailable',
    isConfirmed: true,
    outage: finding,
    waitsFor: sharedWaitOf(finding.pods ?? [])?.for,
  };
  const candidates = all
    .filter(({ kind }) => !(kind === 'Template' && isOlderFailing))
    .map((change) => ({ change, workload: ref, role: 'cause' as const }));
  const [suspect] = suspectsAmong(verdictsOn(candidates, fault), fault);
  const change = suspect?.change ?? all[0];
  if (change === undefined) return undefined;
  const isRelease = change === release?.change && !isRestartOnly(change);
  const isSuspect =
    suspect !== undefined && (suspect.verdict !== 'Possible' || (isRelease && isStuckRelease));
  if (!isSuspect || !isRelease) return { change, isSuspect };
  const { plan } = release;
  return {
    change,
    isSuspect,
    plan,
    otherHalf: otherHalfOf(plan, finding, all),
    obstacle: whyNoUndo(subject, plan, inventory),
  };
};
