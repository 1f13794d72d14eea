// SPDX-License-Identifier: Apache-2.0
/** How the two repairs answer each guard. The guards are evaluated before the request for approval, and before each step. */

import { type HealingPolicy, isActingMode } from '../../../../api/healing-policy.ts';
import { stepOf } from '../../../../api/quorum.ts';
import { REPAIR_AFTER, type Repair, repairParams } from '../../../../api/repair.ts';
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import type { RepairSite } from '../../../../base/domain/cluster/repair-site.ts';
import type { Why } from '../../../../base/domain/reasons/controllers.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { quorumOf } from '../../../../theory/quorum/classify.ts';
import type { InvariantInputs } from '../../../safety/gathered-facts.ts';
import type { GuardedAction, GuardTable } from '../../../safety/guard-table.ts';
import { startingWithData } from '../../../safety/pod-data.ts';
import {
  dryRunRefusedAs,
  explicitBudgets,
  runningHealingAction,
} from '../../../safety/shared-rules.ts';
import { GROUP_EXEMPTIONS } from '../exemptions.ts';
import type { GroupChangeFacts, GroupFacts } from '../facts.ts';
import { brokenInvariant } from '../group-rules.ts';
import { isIrreversible } from './request.ts';

/** A container that has run for this long is not in a crash loop. */
const RUNNING_MS = 30_000;

/** The facts of `replaceMember` and `recoverQuorum`. */
export interface RepairFacts extends GroupChangeFacts {
  readonly repair: Repair;
  /** The StatefulSet, its pods and their volumes; or what could not be read of them. */
  readonly site: RepairSite | string;
  /** The controller that a policy names as the manager of the members. */
  readonly managedBy: string | undefined;
  /** Why this version of etcd must not be repaired; `null`: it may. */
  readonly unsupported: Why | null;
  /** Read only for a repair that has not begun. */
  readonly invariantInputs: Fact<InvariantInputs>;
  /** Why the state of the group does not allow the first step; `null`: it does, or the repair has begun. */
  readonly notNow: Why | null;
}

/** Finds the step of a policy that allows a repair; `null`: none does. */
export const repairSettingsOf = (
  { spec }: Pick<HealingPolicy, 'spec'>,
  action: Repair['action'],
) => {
  const step = stepOf({ id: action, params: repairParams }, spec.actions);
  return step && { name: step.name, afterMs: durationMs(step.params.after ?? REPAIR_AFTER) };
};

const managed = (owner: string | null = null): Why | null =>
  owner === null
    ? null
    : {
        reason: 'Conflict',
        message: `${owner} manages the members of the group: repair it through that controller`,
      };

const unrepairable = ({ members }: Repair, site: RepairSite | string): Why | null => {
  if (typeof site === 'string') return { reason: 'FactMissing', message: site };
  if (site.owner !== null) return managed(site.owner);
  if (site.lack !== null)
    return { reason: 'NotRepairable', message: `the StatefulSet needs ${site.lack}` };
  const unretained = site.lodgings
    .flatMap(({ claims }) => claims)
    .find(
      ({ uid, volume, isRetained }) =>
        volume !== '' && !isRetained && members.some(({ claimUids }) => claimUids.includes(uid)),
    );
  return unretained === undefined
    ? null
    : {
        reason: 'NotRepairable',
        message: `data would be lost by deleting PersistentVolumeClaim ${unretained.name}. Retain its volume: kubectl patch pv ${unretained.volume} -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`,
      };
};

/** A member without a pod in the StatefulSet would be removed or emptied, and never come back. */
const podless = ({ state, steps, members }: Repair, { pods }: GroupFacts): Why | null => {
  const lost = members.find(
    ({ name }) =>
      steps.some(({ member }) => member === name) && pods.every((pod) => pod.name !== name),
  );
  return state === 'Running' || lost === undefined
    ? null
    : {
        reason: 'NotRepairable',
        message: `member ${lost.id} (${lost.name}) has no pod in which its replacement could run: make sure that the StatefulSet creates one, or remove the member by hand`,
      };
};

/** A firewall refuses connections just as a dead member does, so the kubelets must confirm a lost majority. */
const stillRunning = (
  { steps, done, members }: Repair,
  { pods, nowMs }: GroupFacts,
): Why | null => {
  const left = steps.slice(done);
  if (left.every(({ deed }) => deed !== 'Force')) return null;
  const running = pods
    .filter(
      ({ name, ready, deleting, containers }) =>
        ready &&
        !deleting &&
        containers.every(({ startedAtMs }) => Math.abs(nowMs - (startedAtMs ?? 0)) >= RUNNING_MS) &&
        left.some(({ deed, member }) => member === name && ['DeletePod', 'Force'].includes(deed)),
    )
    .map(({ name }) => name);
  return running.length < quorumOf(members.length)
    ? null
    : {
        reason: 'NotCorroborated',
        message: `Kubernetes reports a majority of the pods as running (${running.toSorted().join(', ')}): a firewall may be blocking the operator`,
      };
};

/** A member that replays a long log refuses connections like a lost one. */
const stillStarting = ({ repair, group: { pods, nowMs } }: RepairFacts): Why | null => {
  if (isIrreversible(repair) || repair.sentAt !== undefined) return null;
  const deleted = pods.filter(
    ({ name, containers }) =>
      repair.steps.some(
        ({ deed, member }) => member === name && ['DeletePod', 'Force'].includes(deed),
      ) &&
      containers.every(
        ({ restartCount, startedAtMs }) =>
          restartCount === 0 || nowMs - (startedAtMs ?? nowMs) >= RUNNING_MS,
      ),
  );
  const message = startingWithData(deleted, nowMs);
  return message === null ? null : { reason: 'TargetBusy', message };
};

/** Evaluated on the state in which every pod that the steps touch is out at once. */
const brokenDuringRepair = (facts: RepairFacts): Why | null =>
  brokenInvariant(facts, (pod) =>
    facts.repair.steps.some(({ member }) => member === pod.name) ? { ...pod, ready: false } : pod,
  );

/** To stop halfway would leave the group weaker than it was. */
const untilApproved =
  (check: (facts: RepairFacts) => Why | null) =>
  (facts: RepairFacts): Why | null =>
    facts.repair.state === 'Running' ? null : check(facts);

const notOursToRepair = ({
  managedBy,
  repair,
  group,
  site,
  unsupported,
}: RepairFacts): Why | null =>
  managed(managedBy) ??
  podless(repair, group) ??
  unrepairable(repair, site) ??
  (isActingMode(group.mode) ? null : { reason: 'Paused', message: `the mode is ${group.mode}` }) ??
  unsupported;

const BOTH: Omit<GuardTable<RepairFacts, Why>, 'corroborated' | 'recurrence'> = {
  ...GROUP_EXEMPTIONS,
  leader: 'applies',
  notPaused: 'applies',
  protected: 'applies',
  othersWishes: {
    exempt: 'because a user approves each repair, with the list of pods that it deletes',
  },
  maintenanceWindow: 'applies',
  noStorm: {
    applies: 'No repair begins while other groups of the namespace are partitioned too.',
    check: ({ notNow }) => (notNow?.reason === 'StormActive' ? notNow : null),
  },
  minHealthy: { exempt: 'because the members that it replaces do not serve' },
  breaker: { exempt: 'because a user approves each repair' },
  cooldown: {
    applies:
      'Waits for a HealingAction on the StatefulSet and, before it begins, for a pod that its startup probe still lets start.',
    check: (facts) => runningHealingAction(facts) ?? stillStarting(facts),
  },
  budget: {
    applies:
      'Budgets that the policy sets, until the repair is approved. `maxConcurrent` is not used: a group has one repair at a time.',
    check: untilApproved(explicitBudgets),
  },
  ownership: {
    applies:
      'No other controller manages the members, the StatefulSet and its volumes are set up for repairs, and the version of etcd is supported.',
    check: notOursToRepair,
  },
  conflict: 'applies',
  invariants: {
    applies: 'Evaluated with all pods of the repair out at once, until the repair is approved.',
    check: untilApproved(brokenDuringRepair),
  },
  quorum: {
    applies:
      'The state of the group allows the first step. Each later step has such conditions of its own.',
    check: ({ notNow }) => notNow,
  },
  rehearsalAccepted: {
    applies: 'Covers its requests to Kubernetes; a refusal has the reason `Refused`.',
    check: dryRunRefusedAs('Refused'),
  },
};

/** The two repairs, as the pipeline knows them. */
export const repairActions: Readonly<Record<Repair['action'], GuardedAction<RepairFacts, Why>>> = {
  replaceMember: {
    id: 'replaceMember',
    title: 'Replaces a member that is lost for good with an empty one. It always needs approval.',
    guards: {
      ...BOTH,
      corroborated: {
        exempt: 'because it is proposed only when a serving majority reports the member as lost',
      },
      recurrence: {
        exempt: 'because it is not proposed within 15 minutes of a repair that succeeded',
      },
    },
  },
  recoverQuorum: {
    id: 'recoverQuorum',
    title:
      'Rebuilds a group that has lost its majority from one survivor. It always needs approval.',
    guards: {
      ...BOTH,
      corroborated: {
        applies: 'Kubernetes must not report a majority of the pods as running.',
        check: ({ repair, group }) => stillRunning(repair, group),
      },
      recurrence: {
        exempt:
          'because a group without a majority serves no requests, however recent the last repair is',
      },
    },
  },
};
