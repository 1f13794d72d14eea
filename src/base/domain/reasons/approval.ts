// SPDX-License-Identifier: Apache-2.0
/** Why mode Auto asks for approval. The descriptions are published in docs/reference/approval-reasons.md. */

interface Row {
  readonly when: string;
}

export const APPROVAL_REASONS = {
  UndoesDeploy: { when: 'The action is a revert of a deploy or an edit.' },
  TrialRestart: { when: 'The action is a trial restart.' },
  RaisesMemory: { when: 'A memory limit is raised after OOM kills.' },
  RaisesCpu: { when: 'A CPU limit is raised, because the pods are at it.' },
  NodeMemoryUnknown: {
    when: 'A memory limit is raised while the free memory of the node is not known.',
  },
  ArgoRollout: {
    when: 'A pod of an Argo Rollout is restarted, or its promoted update is rolled back.',
  },
  OtherOwner: { when: 'A runbook is run for a Job, a CronJob or the pods of another operator.' },
  NoContrast: {
    when: 'No comparison of pods shows that this is the cause, or would show that the fix helps.',
  },
  OtherCause: { when: 'Another change or fault may be the cause as well.' },
  UnreadConfigMap: { when: 'A ConfigMap could not be read, so an edit of it may be the cause.' },
  PartialUndo: {
    when: 'The undo leaves a part of the deploy in place, or takes back more than the last one.',
  },
  PreviousUnproven: {
    when: 'The previous version is not known to work, or what it needs cannot be read.',
  },
  ChangeRepeated: { when: 'The change came back after Homeostat had undone it.' },
  EarlierFix: { when: 'An earlier fix has not helped, or has made things worse.' },
  NewImage: { when: 'New pods may pull another image under the same tag.' },
  UnclearTarget: { when: 'The trigger of a rule does not single out the pod or the container.' },
  UnboundedLimit: {
    when: 'The step sets no ceiling for the limit, or the heap would grow to fill it.',
  },
  ArgoAnalysis: { when: 'The analysis of an Argo Rollout is still deciding on the update.' },
  RuleMode: { when: 'A rule is not in mode Auto.' },
  DataAtRisk: { when: 'The pods may hold data, or be busy with a long job.' },
  Migration: { when: 'The release may have migrated or converted data.' },
  ServiceGap: {
    when: 'Pods stop before their replacements are Ready, or the default cooldown is skipped.',
  },
  NodeAgent: { when: 'Other pods of a node may depend on the pods of this DaemonSet.' },
  GitConsent: {
    when: 'A revert overrides or suspends Argo CD or Flux, or an undo suspends what another Application manages.',
  },
  RunbookConsent: { when: 'The CronJob of a runbook allows only `Approve`.' },
  MayBeIntended: {
    when: 'The change looks intended: a scaling to zero, a deletion, a maintenance switch, withdrawn pages, or a standby.',
  },
  SecurityControl: { when: 'Security settings or credentials would go back.' },
  SingleSource: { when: 'Only telemetry, or only metrics-server, shows the fault of a pod.' },
  LogEvidence: { when: 'The evidence may come from a log, into which clients can write.' },
  UntrustedSignal: {
    when: 'The evidence comes from senders, alerts or a Prometheus that the administrator has not declared trusted.',
  },
} as const satisfies Readonly<Record<string, Row>>;

export type ApprovalReason = keyof typeof APPROVAL_REASONS;

/** The only reasons that a step can waive. */
export const WAIVABLE_REASONS = [
  'UndoesDeploy',
  'TrialRestart',
  'RaisesMemory',
] as const satisfies readonly ApprovalReason[];

export type WaivableReason = (typeof WAIVABLE_REASONS)[number];

/** The waivers that have added no wrong action in the soak. */
export const RECOMMENDED_WAIVERS: readonly WaivableReason[] = [
  'UndoesDeploy',
  'TrialRestart',
  'RaisesMemory',
];
