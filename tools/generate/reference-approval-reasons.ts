// SPDX-License-Identifier: Apache-2.0
import type { ActionId } from '../../src/base/domain/actions/action-traits.ts';
import {
  APPROVAL_REASONS,
  isWaivable,
  RECOMMENDED_WAIVERS,
  type Row,
} from '../../src/base/domain/reasons/approval.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';

type OtherAction =
  | 'addReplicas'
  | 'autoscale'
  | 'moveLeader'
  | 'steer'
  | 'fence'
  | 'reload'
  | 'replaceMember'
  | 'recoverQuorum';

/** The type demands a row for each healing action. */
const RUNS_ALONE: Readonly<Record<ActionId | OtherAction, string>> = {
  restart:
    'A [second source](leaks.md#the-second-source) confirms the leak, or Kubernetes reports the fault of the pod. The pod [holds no data](leaks.md#pods-that-may-hold-state), its growth is no [page cache](leaks.md#page-cache), nothing suggests [a buffer](leaks.md#a-buffer), and [earlier restarts](leaks.md#a-cache-or-a-leak) leave no doubt that it leaks.',
  resize:
    'A container [nears its limit](leaks.md#room-before-a-verdict), and [its node has the memory](node-memory.md).',
  rollback:
    '[Only the new pods have the fault](rollback.md#when-a-rollback-is-automatic), and nothing else explains it. Nothing shows a migration, and no [address of a store, key, access control or maintenance setting](revert.md#settings-that-always-need-approval) goes back.',
  revert:
    'With the waiver `UndoesDeploy`, as a rollback, if it [takes back nothing that was in use](revert.md#waived-reverts): the new pods never started, or they failed every request, or only images, probes, resources or ports go back.',
  restartWorkload:
    'With the waiver `TrialRestart`: [one replica](trials.md#which-pod-is-restarted) fails its requests or has stopped using CPU time, while another is Ready. It holds no data, and its replacement starts first.',
  raiseLimit:
    'With the waiver `RaisesMemory`: the kubelet reports repeated OOM kills, and the container met [its own limit](trials.md#whose-limit-it-was), not that of the node or of a volume in memory.',
  runbook: 'Its CronJob is annotated `homeostat.dev/runbook: Auto`.',
  addReplicas:
    '[A second pod may run](rules.md#added-replicas), and the last ones that it added are Ready.',
  autoscale: 'It stays within [the bounds of the policy](../howto/autoscale.md).',
  moveLeader:
    'The successor [reaches all members](etcd.md#leader-transfers), or has caught up and [no data is at stake](replication.md#what-needs-approval-in-auto-mode).',
  steer:
    'The member cannot serve, others remain, and no data is at stake. An etcd member is [evicted](etcd.md#evicting-an-isolated-member) only if its pod starts etcd itself.',
  fence:
    'A majority has replaced the primary, and its successor serves. Its Sentinel gets a message about that only if [no sidecar can act on it](replication.md#clients-that-keep-their-connections).',
  reload: 'A stuck Patroni replica [reaches its store](replication.md#reload).',
  replaceMember: 'Never.',
  recoverQuorum: 'Never.',
};

const runsAlone = (): string =>
  table(
    ['Action', 'Runs alone when'],
    Object.entries(RUNS_ALONE).map(([action, when]) => [code(action), when]),
  );

const reasons = (): string =>
  table(
    ['Reason', 'When', 'Example', 'Can be waived', 'Also set by'],
    Object.entries<Row>(APPROVAL_REASONS).map(([name, { when, example, fields = [] }]) => [
      code(name),
      when,
      example,
      isWaivable(name) ? '**yes**' : 'no',
      fields.map(code).join(', '),
    ]),
  );

const WAIVING = `In your own policy, set \`waive\` in the step. For the recommended policy:

\`\`\`sh
helm upgrade homeostat charts/homeostat -n homeostat-system --reuse-values \\
  --set 'recommendedPolicy.waive={${RECOMMENDED_WAIVERS}}'
\`\`\`

The action then runs alone in [the situations above](#when-an-action-runs-alone). In detail:

- **\`UndoesDeploy\`** takes the [comparison of pods](rollback.md#when-a-rollback-is-automatic) that a rollback needs. A ConfigMap that goes back too does not count as another change.
  Without that comparison, Kubernetes must report what the change has broken: a missing image or key, or a wrong port of a Service. Only one workload may go back.
  If only requests show the fault, the previous pods must have served well at the same time, or \`NotSideBySide\` must be waived too.
- **\`TrialRestart\`:** the replacement starts first, and the trial stops if that has another image.
  A failing pod is evicted if the new one does clearly better, and a frozen one once the new one has stayed Ready.
- **\`RaisesMemory\`:** the limit rises once a day at most, up to \`raiseLimit.maxMemory\`. Nothing shows beforehand whether that is enough: if not, it is set back.

Requests from Prometheus also need \`prometheus.trusted\`, and [unattributed telemetry](rules.md#trust) always asks.

Like a rollback, a waived revert cannot tell a bad setting from a kill switch that a deploy tool has set, if that fails every request.

**\`NotSideBySide\` is not among the recommended waivers.** Without previous pods to compare with, a fault that begins within seconds of the new pods' first requests looks like one of the deploy.
In the soak, this waiver has reverted sound deploys that came just before another fault. Waive it where [your own track record](../howto/move-to-auto.md) supports that.

The HealingAction lists the reasons in \`spec.approvalCase.waived\`. Its Event, its Incident and the notification say how to take the action back.

A waiver approves in advance. So to create a policy in \`Auto\` with a waiver, or to change or resume it, you must be allowed to create HealingApprovals. Other editors can only pause it, lower a mode or remove waivers.
For \`UndoesDeploy\` you must also be allowed to patch ConfigMaps, Services, Deployments, StatefulSets and DaemonSets. A ClusterHealingPolicy takes these permissions in all namespaces.
The chart's admission policy \`-approvals-waivers\` checks that when the policy is written. A policy that is older than that check must be [confirmed once](../../SECURITY.md#waivers).`;

/** Generates the page that explains when mode Auto asks. */
export const referenceApprovalReasons: Generator = {
  id: 'reference-approval-reasons',
  folder: 'docs/reference',
  suffix: 'approval-reasons.md',
  files: () => {
    const parts = [
      'In mode `Auto`, an action runs alone only in the situations that it knows to be safe. In all others it asks for approval, and says what to weigh.',
      '## When an action runs alone',
      runsAlone(),
      'A step that is [a rule](rules.md#when-a-rule-runs-without-approval) needs no diagnosis. It needs a trusted signal instead, and an alert must be true: one about missing data or a failed query asks.',
      '## Reasons to ask',
      'Any of these reasons makes an action ask. Its HealingAction lists them in `spec.approvalCase.reasons`, and says what to weigh in `spec.approvalReason`. If the evidence arrives before a decision, the request is withdrawn and the action is taken.',
      'The last column has the fields of a step that decide one case of a reason. Actions on [Patroni and Sentinel](replication.md#what-needs-approval-in-auto-mode) and [etcd](etcd.md) have rules of their own.',
      reasons(),
      '## Waive a reason',
      WAIVING,
    ];
    const text = page('src/base/domain/reasons/approval.ts', 'When Auto asks', parts);
    return new Map([['approval-reasons.md', text]]);
  },
};
