// SPDX-License-Identifier: Apache-2.0
/** Finds steps that name their triggers and can never run. The model does not explore them. */

import { detectorOf, type HealingPolicy, type PolicyActionStep } from '../../api/healing-policy.ts';
import { invariantTrigger, isRule } from '../../api/remediation-rule.ts';
import { isHealable } from '../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../base/domain/cluster/workloads/batch.ts';
import { at, countAt, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { whyNoRunbook } from '../healing/actions/runbook/cron-job.ts';
import { healthyFloor } from '../safety/healthy-floor.ts';
import { type Finding, objectText } from './finding.ts';
import type { Circumstances, Inventory } from './inventory.ts';
import { isLive, type Manifest } from './manifest.ts';
import { isRulesAlone } from './unchecked.ts';

interface Subject {
  readonly step: PolicyActionStep;
  readonly spec: HealingPolicy['spec'];
  readonly inventory: Inventory;
  /** Finds an object of the workload's namespace. */
  find(kind: string, name: string): Manifest | undefined;
  /** What is read from a cluster has none. */
  readonly hasCronJobs: boolean;
}

const withoutTarget = ({ spec, step }: Subject) =>
  !('runbook' in step || spec.targets.some(({ kind }) => isHealable(kind))) &&
  'the targets of the policy are only watched; for a Job, a CronJob or the pods of another operator, use a `runbook`';

const withoutRuns = ({ spec, step }: Subject) =>
  spec.targets.every(isBatch) &&
  !spec.triggers.some((each) => step.triggers?.includes(each.name) && 'unavailable' in each) &&
  'only the trigger `unavailable` watches a Job or CronJob: use that, which fires when a run fails';

const withoutCronJob = ({ step, find, hasCronJobs, inventory }: Subject) => {
  const name = textAt(step, 'runbook', 'cronJob');
  if (name === '' || !hasCronJobs) return false;
  const cronJob = find('CronJob', name);
  const { id, raw } = inventory.workload;
  const target = { ...id, apiVersion: textAt(raw, 'apiVersion') };
  const why = cronJob
    ? whyNoRunbook(cronJob.raw, target)
    : 'is not among the objects of its namespace';
  return why !== null && `CronJob ${name} ${why}`;
};

const withoutInvariant = ({ step, spec, inventory, find }: Subject) => {
  const names = spec.triggers
    .filter(({ name }) => step.triggers?.includes(name))
    .map(detectorOf)
    .map(({ type, params }) => (type === invariantTrigger.id ? textAt(params, 'name') : ''));
  const applies = (name: string) =>
    inventory.isAssumed
      ? find('InvariantSpec', name)
      : inventory.invariants.some(({ id }) => id.name === name);
  if (names.length === 0) return 'the policy has none of its `triggers`';
  return (
    names.every((name) => name !== '' && !applies(name)) &&
    `no InvariantSpec ${names.join(' or ')} applies to its targets`
  );
};

const withoutSpareReplica = ({
  step,
  spec,
  inventory: { workload, isAssumed, autoscalers },
}: Subject) => {
  if (!('restartWorkload' in step || 'restart' in step) || isAssumed || autoscalers.length > 0)
    return false;
  const stopsFirst =
    workload.id.kind === 'StatefulSet' ||
    at(workload.raw, 'spec', 'strategy', 'type') === 'Recreate';
  const replicas = countAt(workload.raw, 1, 'spec', 'replicas');
  // A pod that is down already may go.
  const isForPods = spec.triggers.some(
    (each) => step.triggers?.includes(each.name) && ('unavailable' in each || 'crashLoop' in each),
  );
  return (
    stopsFirst &&
    !isForPods &&
    replicas > 0 &&
    healthyFloor(spec.safety.minHealthy, replicas) >= replicas &&
    `a pod of ${workload.id.name} has to stop before its replacement starts, and \`spec.safety.minHealthy\` lets no Ready one stop`
  );
};

/** The alert of the Kubernetes mixin for an HPA that is at its maximum. */
const HPA_MAXED_OUT = 'KubeHpaMaxedOut';

const withoutRoomToScale = ({ step, spec }: Subject) => {
  if (!('addReplicas' in step)) return false;
  const isAtMaximum = spec.triggers
    .filter(({ name }) => step.triggers?.includes(name))
    .every((each) => listAt(each, 'alert', 'names').join() === HPA_MAXED_OUT);
  return (
    isAtMaximum &&
    `${HPA_MAXED_OUT} fires at the HPA's \`maxReplicas\`, which \`addReplicas\` never exceeds: raise that maximum, or have a \`runbook\` raise it`
  );
};

const CHECKS = [
  withoutTarget,
  withoutRuns,
  withoutCronJob,
  withoutInvariant,
  withoutSpareReplica,
  withoutRoomToScale,
];

/** A step is reported only if it can run on none of its workloads. Policies alone get notes: the rest may be elsewhere. */
export const ruleFindings = (
  manifests: readonly Manifest[],
  inventories: readonly Inventory[],
  { isPartial }: Circumstances,
): readonly Finding[] => {
  const rows = inventories.flatMap((inventory) => {
    const find: Subject['find'] = (kind, name) =>
      manifests.find(
        ({ id }) =>
          id.kind === kind && id.name === name && id.namespace === inventory.workload.id.namespace,
      );
    return inventory.policies.flatMap((policy) =>
      policy.value.spec.actions.flatMap((step, index) => {
        if (!isRule(step) || step.mode === 'Observe') return [];
        const subject = {
          step,
          spec: policy.value.spec,
          inventory,
          find,
          hasCronJobs: !isPartial && !isLive(policy),
        };
        const why = CHECKS.map((check) => check(subject)).find(Boolean);
        return { policy: policy.id, workload: inventory.workload.id, step, index, why };
      }),
    );
  });
  return [...Map.groupBy(rows, ({ policy, index }) => `${objectText(policy)} ${index}`).values()]
    .filter((same) => same.every(({ why }) => why))
    .flatMap((same) =>
      same.slice(0, 1).map(({ policy, step, index, why }) => ({
        rule: 'NeverFires',
        level: isRulesAlone(manifests) ? 'note' : 'warning',
        object: policy,
        path: ['spec', 'actions', index],
        message: `step ${step.name} can never run: ${why}`,
        workloads: same.map(({ workload }) => workload),
        policies: [policy],
      })),
    );
};
