// SPDX-License-Identifier: Apache-2.0
/** Why mode Auto asks for approval. The descriptions are published in docs/reference/approval-reasons.md. */

export interface Row {
  readonly when: string;
  readonly example: string;
  /** The fields of a policy step that decide whether the reason applies in some cases. */
  readonly fields?: readonly string[];
}

export const APPROVAL_REASONS = {
  UndoesDeploy: {
    when: 'The action is a revert of a deploy or an edit.',
    example: 'A Helm upgrade has set a wrong URL.',
  },
  NotSideBySide: {
    when: 'Only requests speak for a revert, and no previous pod served well while the new ones had the fault.',
    example: 'The only replica was replaced, and requests have failed since.',
  },
  TrialRestart: {
    when: 'The action is a trial restart.',
    example: 'One of three replicas is frozen.',
  },
  RaisesMemory: {
    when: 'A memory limit is raised after OOM kills.',
    example: 'The data has outgrown the limit.',
  },
  RaisesCpu: {
    when: 'A CPU limit is raised, because the pods are at it.',
    example: 'Throttled pods respond slowly.',
  },
  NodeMemoryUnknown: {
    when: 'A memory limit is raised while the free memory of the node is not known.',
    example: '`rbac.nodeMetrics` is not set.',
  },
  ArgoRollout: {
    when: 'A pod of an Argo Rollout is restarted, or its promoted update is rolled back.',
    example: 'A pod of a Rollout leaks.',
    fields: ['restart.argoRollouts', 'rollback.argoRollouts'],
  },
  OtherOwner: {
    when: 'A runbook is run for a Job, a CronJob or the pods of another operator.',
    example: 'A database operator manages the pods.',
    fields: ['runbook.anyOwner'],
  },
  NoContrast: {
    when: 'No comparison of pods shows that this is the cause, or would show that the fix helps.',
    example: 'All replicas fail, and nothing has changed.',
  },
  OtherCause: {
    when: 'Another change or fault may be the cause as well.',
    example: 'A dependency was released at the same time.',
  },
  UnreadConfigMap: {
    when: 'A ConfigMap could not be read, so an edit of it may be the cause.',
    example: '`rbac.configMaps` is not set.',
    fields: ['rollback.unreadConfigMaps'],
  },
  NeedsHelm: {
    when: "Only the approver's own `helm` can restore what a release has changed.",
    example: 'A Helm upgrade has changed a Secret.',
  },
  PartialUndo: {
    when: 'The undo leaves a part of the deploy in place, or takes back more than the last one.',
    example: 'A Secret has changed too.',
  },
  PreviousUnproven: {
    when: 'The previous version is not known to work, or what it needs cannot be read.',
    example: 'Only the previous template reads a Secret.',
  },
  ChangeRepeated: {
    when: 'The change came back after Homeostat had undone it, or a revert follows another undo within a day.',
    example: 'A pipeline deploys the same values again.',
  },
  EarlierFix: {
    when: 'An earlier fix has not helped, has not lasted, or has made things worse.',
    example: 'Requests still fail after a rollback.',
  },
  NewImage: {
    when: 'New pods may pull another image under the same tag.',
    example: 'The tag is `latest`.',
  },
  UnclearTarget: {
    when: 'The trigger of a rule does not single out the pod or the container.',
    example: 'An alert has no label `pod`.',
  },
  UnknownAlert: {
    when: 'The alert of a rule says that its query has failed or has no data, and not that it is true.',
    example: 'Grafana sends `DatasourceNoData`.',
  },
  UnboundedLimit: {
    when: 'The step sets no ceiling for the limit, or the heap would grow to fill it.',
    example: 'A rule has no `maxMemory`.',
    fields: ['raiseLimit.maxMemory', 'raiseLimit.maxCpu'],
  },
  ArgoAnalysis: {
    when: 'The analysis of an Argo Rollout is still deciding on the update.',
    example: 'A canary is being analyzed.',
  },
  RuleMode: {
    when: 'A rule is not in mode Auto.',
    example: 'The step has no `mode`.',
    fields: ['mode'],
  },
  DataAtRisk: {
    when: 'The pods may hold data, or be busy with a long job.',
    example: 'The pod writes to a volume claim.',
    fields: ['restart.stateful'],
  },
  Migration: {
    when: 'The release may have migrated or converted data, or a new pod may change the schema.',
    example: 'A Job ran with the new image, or a pod has logged a migration or a missing column.',
    fields: ['rollback.afterMigration'],
  },
  SettingInUse: {
    when: 'A revert takes back more than images, probes, resources and ports, and the new pods may have worked with it.',
    example: 'The new pods serve half of their requests with a changed variable.',
  },
  StoreAddress: {
    when: 'An undo takes back what may be the address of a database, a queue, a bucket or a volume.',
    example: 'The deploy has changed `DB_HOST`.',
  },
  ServiceGap: {
    when: 'Pods stop before their replacements are Ready, or the default cooldown is skipped.',
    example: 'The strategy is `Recreate`.',
  },
  NodeAgent: {
    when: 'Other pods of a node may depend on the pods of this DaemonSet.',
    example: "The pods use the host's network.",
    fields: ['restart.criticalDaemonSets', 'rollback.criticalDaemonSets'],
  },
  GitConsent: {
    when: 'A revert overrides or suspends Argo CD or Flux, or an undo suspends what another Application manages.',
    example: 'A Kustomization would be suspended.',
  },
  RunbookConsent: {
    when: 'The CronJob of a runbook allows only `Approve`.',
    example: 'The CronJob is annotated so.',
  },
  MayBeIntended: {
    when: 'The change looks intended: a scaling to zero, a deletion, a setting named for maintenance, a quarantine, a kill switch set by hand, withdrawn pages, or a standby.',
    example: 'A Service selects no pod any more.',
  },
  SecurityControl: {
    when: 'A key, a credential, an access control or another security setting would go back.',
    example: 'The deploy has changed `securityContext`.',
  },
  OpensAccess: {
    when: 'A restored route or Service publishes a host or path again, or may loosen who gets in.',
    example: 'The deploy has added an allowlist to an Ingress.',
  },
  OtherSettings: {
    when: 'A revert writes a route, an autoscaler, or a field other than data, a pod template, replicas, a selector and ports.',
    example: 'An Ingress gets its previous backend back.',
  },
  SingleSource: {
    when: 'Only telemetry shows the fault of a pod, or its growing memory may be page cache.',
    example: 'A Ready pod fails its requests.',
    fields: ['restart.metricsServerOnly'],
  },
  LogEvidence: {
    when: 'The evidence may come from a log, into which clients can write.',
    example: 'A rule matches a logged text.',
  },
  UntrustedSignal: {
    when: 'The evidence may come from a sender that could not be identified. Or a rule or a waiver would act on alerts or a Prometheus that the administrator has not declared trusted.',
    example: 'A mesh hides the address of the sender.',
  },
  Proposed: {
    when: 'A model has chosen the action in a HealingProposal. Its proposer cannot approve it.',
    example: 'An assistant proposes the restart of a backend.',
  },
  WaiverUnchecked: {
    when: 'The admission policy that checks who sets `waive` is missing, changed or unreadable, or the policy is older than it and not confirmed.',
    example: 'Only the CRDs were upgraded.',
  },
} as const satisfies Readonly<Record<string, Row>>;

export type ApprovalReason = keyof typeof APPROVAL_REASONS;

/** The only reasons that a step can waive. */
export const WAIVABLE_REASONS = [
  'UndoesDeploy',
  'NotSideBySide',
  'TrialRestart',
  'RaisesMemory',
] as const satisfies readonly ApprovalReason[];

export type WaivableReason = (typeof WAIVABLE_REASONS)[number];

export const isWaivable = (reason: string): boolean =>
  WAIVABLE_REASONS.some((each) => each === reason);

/** The waivers that have led to no wrong action in the soak test (docs/soak.md). */
export const RECOMMENDED_WAIVERS: readonly WaivableReason[] = [
  'UndoesDeploy',
  'TrialRestart',
  'RaisesMemory',
];
