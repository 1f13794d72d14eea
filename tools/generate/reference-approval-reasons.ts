// SPDX-License-Identifier: Apache-2.0
import {
  APPROVAL_REASONS,
  isWaivable,
  RECOMMENDED_WAIVERS,
  type Row,
} from '../../src/base/domain/reasons/approval.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';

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

The action then runs alone if it has no other reason, which takes this evidence:

- **\`UndoesDeploy\`:** the [comparison of pods](rollback.md#when-a-rollback-is-automatic) that a rollback needs. A ConfigMap that goes back too does not count as another change.
  Without that comparison, Kubernetes must report what the change has broken: a missing image or key, or a wrong port of a Service. Only one workload may go back.
  If only requests show the fault, the previous pods must have served well at the same time, or \`NotSideBySide\` must be waived too.
- **\`TrialRestart\`:** metrics or traces show that one replica fails its requests or has stopped using CPU time, while another is Ready. Its replacement starts first, and the trial stops if that has another image.
  A failing pod is evicted if the new one does clearly better, and a frozen one once the new one has stayed Ready.
- **\`RaisesMemory\`:** the kubelet reports repeated OOM kills. The limit rises once a day at most, up to \`raiseLimit.maxMemory\`. Nothing shows beforehand whether that is enough: if not, it is set back.

Evidence from requests also needs a [trusted signal](rules.md#trust).

Like a rollback, a waived revert cannot tell a bad setting from a kill switch that a deploy tool has set.

**\`NotSideBySide\` is not among the recommended waivers.** Without previous pods to compare with, a fault that begins within seconds of the new pods' first requests looks like one of the deploy.
In the soak, this waiver has reverted sound deploys that came just before another fault. Waive it where [your own track record](../howto/move-to-auto.md) supports that.

The HealingAction lists the reasons in \`spec.approvalCase.waived\`. Its Event, its Incident and the notification say how to take the action back.

A waiver approves in advance. So to set one in mode \`Auto\`, or to change the steps, triggers or targets of such a policy, you must be allowed to create HealingApprovals.
For \`UndoesDeploy\` you must also be allowed to patch ConfigMaps, Services, Deployments, StatefulSets and DaemonSets. A ClusterHealingPolicy takes these permissions in all namespaces.
The chart's admission policy \`-approvals-waivers\` checks that when the policy is written. It does not check waivers that were stored before it was installed.`;

/** Generates the page that explains when mode Auto asks. */
export const referenceApprovalReasons: Generator = {
  id: 'reference-approval-reasons',
  folder: 'docs/reference',
  suffix: 'approval-reasons.md',
  files: () => {
    const parts = [
      'In mode `Auto`, an action asks for approval if it has one of these reasons. Its HealingAction lists them in `spec.approvalCase.reasons`, and says what to weigh in `spec.approvalReason`. If the evidence arrives before a decision, the request is withdrawn and the action is taken.',
      'The last column has the fields of a step that decide one case of a reason. Actions on [Patroni and Sentinel](replication.md#what-needs-approval-in-auto-mode) and [etcd](etcd.md) have rules of their own.',
      reasons(),
      '## Waive a reason',
      WAIVING,
    ];
    const text = page('src/base/domain/reasons/approval.ts', 'When Auto asks', parts);
    return new Map([['approval-reasons.md', text]]);
  },
};
