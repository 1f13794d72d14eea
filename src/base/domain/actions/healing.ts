// SPDX-License-Identifier: Apache-2.0
/**
 * The data that healing works with: the `Plan` for an action, the facts about pods, nodes and workloads against which
 * guards check a plan, and the summary of earlier HealingActions that limits and cooldowns count.
 */

import type { ContainerFacts, ContainerRef, WorkloadRef } from '../cluster/entity.ts';
import type { RecognizedStore } from '../cluster/group-standing.ts';
import type { HeapCeiling } from '../cluster/heap-ceiling.ts';
import type { Selector } from '../cluster/label-selector.ts';
import type { CronFacts } from '../cluster/workloads/batch.ts';
import type { Suspect } from '../diagnosis/disturbance.ts';
import type { RuleAlert } from '../evidence/alert.ts';
import type { Evidence } from '../evidence/evidence.ts';
import type { ApprovalReason } from '../reasons/approval.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { ServedRequests } from '../telemetry/measured.ts';
import type { RevertProposal } from './revert.ts';
import type { TrialSpec, TrialVerdict } from './trial.ts';

/** What is believed to be wrong: one piece of evidence, with the Incident that it belongs to. */
export interface Diagnosis {
  /** Name of the Incident. */
  readonly incident: string;
  readonly cause: string;
  readonly subject: ContainerRef;
  readonly evidence: Evidence;
  /** For a symptom whose cause is in the same workload: how the workload has failed. */
  readonly fault?: Pick<Suspect, 'kind' | 'podUid' | 'release'> & {
    /** The faulty pod is still starting, or the kubelet has restarted it since the fault began, so a restart would not help. */
    readonly isProcessNew?: true;
  };
}

/** Wraps the evidence of an Incident; the detector's name is the cause. */
export const diagnosisOf = (incident: string, evidence: Evidence): Diagnosis => ({
  incident,
  cause: evidence.detector,
  subject: evidence.subject,
  evidence,
});

/** The step of a policy that a plan carries out. */
export interface PlanStep {
  readonly index: number;
  readonly name: string;
  /** API name of the action, for example `restart`. */
  readonly action: string;
}

/** What an approved restart of a leaking pod may override: the default cooldowns and budget, or a rollout in progress. */
export const RESTART_EXCEPTIONS = ['Cooldown', 'Rollout'] as const;
export type RestartException = (typeof RESTART_EXCEPTIONS)[number];

/** An action proposed for one target. It must pass the guards and a server-side dry run, and then becomes a HealingAction. */
export interface Plan {
  readonly policyUid: string;
  readonly incident: string;
  readonly step: PlanStep;
  readonly target: ContainerRef & { readonly workload: WorkloadRef };
  readonly diagnosis: Diagnosis;
  /** False in mode DryRun: nothing is changed, and the limits count only simulated HealingActions. */
  readonly live: boolean;
  /** The plan acts only after a user has approved its HealingAction. */
  readonly needsApproval?: boolean;
  /** Why the plan needs approval, if the reason is neither the mode nor the action. */
  readonly askedFor?: ApprovalReason;
  /** The HealingProposal in which a model has chosen the plan. It then always needs approval. */
  readonly proposal?: { readonly name: string; readonly proposer: string };
  /** The plan is refused if it turns out to need approval, because a better approval request exists or will follow. */
  readonly isOnlyAutomatic?: true;
  /**
   * The other pods of a call cycle, each with the plan of its own policy, or the further workloads of a revert. All of
   * them pass the guards and share one HealingAction, or nothing is done.
   */
  readonly together?: readonly Plan[];
  /** What a revert is to restore. Present until the HealingAction is created. */
  readonly revert?: RevertProposal;
  /** Set if the action is tried on the target, and then applied to the other pods. */
  readonly trial?: TrialSpec;
  /** Set for a rule, which is a step that names its trigger. `revision` is the hash of the pod template. */
  readonly rule?: {
    readonly revision: string;
    readonly alert?: RuleAlert | undefined;
    readonly diagnosedCause?: string | undefined;
    readonly container?: string | undefined;
    readonly claim?: string | undefined;
  };
  /** The HealingAction that this plan takes back. Its cooldown and budget do not delay this plan. */
  readonly takesBack?: string;
  /** The default cooldowns or budget would last beyond the OOM kill, so the plan asks for an exception. */
  readonly skipsCooldown?: true;
}

/** Returns the plan as one that needs approval. */
export const asking = (plan: Plan, askedFor: ApprovalReason): Plan => ({
  ...plan,
  needsApproval: true,
  askedFor,
});

/** Returns whether a plan is for the memory leak of one container. */
export const isLeakPlan = ({ diagnosis }: Pick<Plan, 'diagnosis'>): boolean =>
  diagnosis.cause === 'MemoryLeak' && diagnosis.evidence.symptom === undefined;

/** Returns the mode that the plan's HealingAction records. */
export const modeOfPlan = ({
  live,
  needsApproval = false,
}: Pick<Plan, 'live' | 'needsApproval'>): 'DryRun' | 'Approve' | 'Auto' => {
  if (!live) return 'DryRun';
  return needsApproval ? 'Approve' : 'Auto';
};

/** The constraints in a pod's spec on which nodes it may run on. A missing field allows any node. */
export interface Placement {
  readonly nodeSelector?: Readonly<Record<string, string>>;
  /** One of them must match: `requiredDuringSchedulingIgnoredDuringExecution`. */
  readonly nodeTerms?: readonly NodeTerm[];
  readonly tolerations?: readonly Toleration[];
}

/** Requirements on the labels of a node that must all hold. */
export interface NodeTerm {
  readonly matchExpressions: readonly {
    readonly key: string;
    readonly operator: string;
    readonly values: readonly string[];
  }[];
  /** The term also has `matchFields`. */
  readonly hasFields: boolean;
}

/** A toleration of a pod. An empty key or effect matches all taints. */
export interface Toleration {
  readonly key: string;
  readonly operator: string;
  readonly value: string;
  readonly effect: string;
}

/** What the scheduler checks about a node, apart from its free capacity. */
export interface NodeFacts {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Ready, and not cordoned. */
  readonly isOpen: boolean;
  /** Not Ready, and cordoned or being removed. */
  readonly isStopped?: true;
  /** Taints that keep pods away. */
  readonly taints: readonly {
    readonly key: string;
    readonly value: string;
    readonly effect: string;
  }[];
}

/** What a workload served in the last minutes. */
export interface RequestFacts {
  readonly all: ServedRequests;
  /** The same without the pod in `besides`. `null` if no pod is singled out, or if the requests are not counted per pod. */
  readonly others: { readonly besides: string; readonly served: ServedRequests } | null;
}

/** An object that owns another and controls it. */
export interface Controller {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

/** A pod, read from the API server and reduced to what the guards check. */
export interface PodFacts {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly createdAtMs: UnixMs;
  readonly deleting: boolean;
  readonly ready: boolean;
  /** Missing if the pod is Ready, or if its status has no such time. */
  readonly notReadySinceMs?: UnixMs;
  /** For an unready pod: until when its manifest allows it to be starting. */
  readonly startsUntilMs?: UnixMs;
  /** For an unready pod: when it got its node. Missing if that was at its creation, or has not happened yet. */
  readonly scheduledAtMs?: UnixMs;
  /** Present only with Karpenter's `do-not-disrupt` annotation, whose duration counts from this time. */
  readonly startTimeMs?: UnixMs | null;
  /** The condition types of the readiness gates that are not met. Present only if the containers are Ready. */
  readonly closedGates?: readonly string[];
  readonly phase: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly nodeName: string | null;
  /** True for a static pod, which the kubelet has made from a file. */
  readonly isStatic: boolean;
  readonly containers: readonly {
    readonly name: string;
    readonly restartCount: number;
    readonly startedAtMs: UnixMs | null;
    readonly memoryLimitBytes: number | null;
    readonly heapCeiling?: HeapCeiling;
    readonly sharedMemory?: NonNullable<ContainerFacts['sharedMemory']>;
    readonly cpuLimitCores?: number;
    readonly lastTermination: ContainerFacts['lastTermination'];
  }[];
  /** The input of `runningImages`. Missing if the kubelet has reported no digest. */
  readonly images?: string;
  readonly templateHash: string;
  /** `null` if the pod has no controlling owner. */
  readonly controller: Controller | null;
  /** Names of its volume claims. */
  readonly claims: readonly string[];
  /** The first volume that is a writable claim, if any. */
  readonly writableVolume?: string;
  /** The pod has files that survive a restart of its containers, but are lost with the pod. */
  readonly hasEmptyDir?: true;
  /** The first `emptyDir` or `hostPath` that is no scratch space, and whose files a replacement would not find. */
  readonly localVolume?: string;
  /** It has the image of a well-known database, cache or broker. */
  readonly runsStore?: true;
  /** What a second pod cannot have at the same time, in words: `host port 80`. Volume claims are listed in `claims`. */
  readonly exclusive: readonly string[];
  /** Missing if the pod can run on any node. */
  readonly placement?: Placement;
}

/** Returns whether a pod has not been Ready since its containers last started. */
export const isNotReadyYet = ({
  ready,
  phase,
  containers,
  notReadySinceMs = Infinity,
}: PodFacts): boolean =>
  !ready &&
  (phase === 'Pending' ||
    containers.some(({ startedAtMs }) => startedAtMs !== null && startedAtMs >= notReadySinceMs));

/** How a Deployment or an Argo Rollout replaces its pods, according to its spec. */
export interface RolloutFacts {
  /** `RollingUpdate`, which includes a canary, `Recreate` or `BlueGreen`. */
  readonly strategy: string;
  readonly maxSurge: string;
  readonly maxUnavailable: string;
  readonly minReadySeconds: number;
}

/** How a workload brings a new template to its pods. */
export interface UpdateFacts {
  /** `Rolling`: automatically. `OnDelete`: only when a pod is deleted. `Paused`: not at present. */
  readonly mode: 'Rolling' | 'OnDelete' | 'Paused';
  /** Only for an Argo Rollout. */
  readonly isAborted?: true;
  /** Only for a DaemonSet. */
  readonly maxUnavailable?: string;
  /** How many pods are to keep the old template: the `partition` of a StatefulSet. */
  readonly partition: number;
  /** The hash of a StatefulSet's newest template (see {@link REVISION_LABEL}), or of an Argo Rollout's stable one. */
  readonly revision: string;
}

/** What only an Argo Rollout has. */
export interface ArgoFacts {
  /** Hash of its newest template. */
  readonly current: string;
  /** The newest template is neither promoted nor aborted. */
  readonly isUpdating: boolean;
  /** Blue-green: hash of the template that gets the traffic. */
  readonly active?: string;
  /** Kind and name of the AnalysisRun or Experiment that has yet to pass the update. */
  readonly analysis?: string;
  /** The object that has its template. */
  readonly workloadRef?: { readonly kind: string; readonly name: string };
}

/** Label that says which template a pod of a StatefulSet was made from. */
export const REVISION_LABEL = 'controller-revision-hash';

/** A workload as the guards see it. */
export interface WorkloadFacts {
  readonly ref: WorkloadRef;
  readonly resourceVersion: string;
  /** Missing if the object has no creation time. */
  readonly createdAtMs?: UnixMs | undefined;
  readonly desiredReplicas: number;
  /** How many pods exist, of any template. */
  readonly presentReplicas: number;
  readonly readyReplicas: number;
  /** Pods with the newest template. */
  readonly updatedReplicas: number;
  readonly update: UpdateFacts;
  /** For a DaemonSet: its template is privileged, or uses the host's network. */
  readonly hasHostAccess?: true;
  /** For a DaemonSet: its template has a host port or a critical priority. */
  readonly isCritical?: true;
  readonly generation: number;
  readonly observedGeneration: number;
  readonly labels: Readonly<Record<string, string>>;
  /** The labels that each of its pods has. Its selector may require more. */
  readonly podLabels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  /** `null` for a kind without ReplicaSets. */
  readonly rollout: RolloutFacts | null;
  readonly argo?: ArgoFacts;
  /** Why the API server refuses to create its pods, if a condition reports that. */
  readonly createFailure?: string;
  /** Missing if the manifest sets no deadline. */
  readonly progressDeadlineMs?: number;
  readonly cron?: CronFacts;
  /** For a watched StatefulSet: the database that it runs, if recognized. */
  readonly store?: RecognizedStore;
  /** The workload's object is not read. All these facts are inferred from its pods. */
  readonly isInferred?: true;
}

/** Returns whether a pod gets requests. In a blue-green update, the preview pods and the replaced pods get none. */
export const getsTraffic = ({ argo }: WorkloadFacts, { templateHash }: PodFacts): boolean =>
  (argo?.active ?? templateHash) === templateHash;

/** The objects in a namespace that select pods by their labels, and the volume claims of one pod. */
export interface PodSurroundings {
  /** Services, NetworkPolicies and PodDisruptionBudgets. */
  readonly selecting: readonly {
    readonly kind: string;
    readonly name: string;
    readonly selector: Selector;
    /** For a PodDisruptionBudget: false if fewer pods are healthy than it requires, or if that is unknown. */
    readonly isMet: boolean;
    /** For a PodDisruptionBudget: how many Ready pods may be evicted now. */
    readonly disruptionsAllowed?: number;
    /** For a PodDisruptionBudget: it is computed from the replicas of the pods' owners. */
    readonly isRelative?: true;
    /** For a Service: by its name or its ports, it only exposes metrics or probes. */
    readonly isForMonitoring?: true;
  }[];
  /** Access modes of each volume claim by name. */
  readonly claims: Readonly<Record<string, readonly string[]>>;
}

/** The present state of a workload, or one that an action will pass through. Guards check each, not only the last. */
export interface PredictedState {
  /** A pod that does not exist yet has no name, no uid and no node. */
  readonly pods: readonly PodFacts[];
  readonly desiredReplicas: number;
  /** In the present state: an approver may accept that one of two pods, or the only one, stops before its replacement runs. */
  readonly mayStopOne?: boolean;
  /** In the present state: the pods serve no requests, and an approver may accept that all of them stop for a while. */
  readonly mayPause?: boolean;
  /** In the present state: the stricter default limits apply, even if every replica stays Ready. */
  readonly countsAsDisruptive?: true;
}

/** Limits the new pods in a prediction, because anyone who may edit a workload can ask for two billion replicas. */
export const MAX_PODS_TO_COME = 10_000;

/** Counts the replicas that serve in a state. */
export const readyReplicasIn = ({ pods }: PredictedState): number =>
  pods.filter(({ ready, deleting }) => ready && !deleting).length;

/** Returns whether fewer replicas serve in any later state than in the first, which is the present one. */
export const isDisruptive = ([present, ...later]: readonly PredictedState[]): boolean =>
  // Without a present state, assume the worst.
  present === undefined ||
  present.countsAsDisruptive === true ||
  later.some((state) => readyReplicasIn(state) < readyReplicasIn(present));

/** A HealingAction, reduced to what cooldowns, budgets and the circuit breaker need. */
export interface ActionSummary {
  readonly name: string;
  readonly policyUid: string;
  readonly policyName: string;
  readonly action: string;
  readonly cause: string;
  readonly targetUid: string;
  readonly workloadUid: string;
  readonly container: string;
  readonly live: boolean;
  readonly phase: string;
  readonly reason: string | null;
  /** The action is acting, or may at any moment. It has not ended, and is not waiting for approval. */
  readonly open: boolean;
  readonly lineageGeneration: number;
  readonly attempt: number;
  /** False if the number of Ready replicas never drops during the action. */
  readonly disrupts: boolean;
  readonly createdAtMs: UnixMs;
  /** When the first request was sent or seen to take effect. `null` if none was ever sent. */
  readonly actedAtMs: UnixMs | null;
  /** When the replacement was Ready. `null` if there is none yet. */
  readonly replacedAtMs: UnixMs | null;
  readonly finishedAtMs: UnixMs | null;
  /** For a rollback that suspended Argo CD or Flux: why the suspension ended, or `null` while it lasts. */
  readonly resumedFor?: string | null;
  /** Who has restored the values that the action replaced, if anyone has. */
  readonly overwritten?: string;
  /** For a rule: the name of its step. */
  readonly rule?: string;
  /** A model has chosen it. */
  readonly isProposed?: true;
  /** For a revert: the digest of its values. */
  readonly digest?: string;
  /** Set if a new pod of this revision ran other images than its predecessor. */
  readonly newImage?: {
    readonly revision: string;
    readonly digests: readonly string[];
    readonly message: string;
    readonly verdict: 'Pending' | 'Passed' | 'Failed' | 'Unproven';
  };
  readonly exceptions?: readonly RestartException[];
  readonly replacementRan?: true;
  /** For a trial: its problem, when that began, and what the comparison showed. */
  readonly trial?: TrialSpec & {
    readonly incident: string;
    readonly onsetMs: UnixMs;
    readonly verdict: TrialVerdict | undefined;
    /** When the action was done on its last pod, or `null` until then. */
    readonly appliedMs: UnixMs | null;
  };
  /** The other pods of a call cycle that the action replaces. */
  readonly together?: readonly Pick<ActionSummary, 'policyUid' | 'workloadUid' | 'container'>[];
}

/** The same quantity from two independent sources at the same moments. */
export interface CorroborationSeries {
  readonly quantity: string;
  /**
   * Oldest first. `independentBytes` comes from metrics.k8s.io. `telemetryBytes` is interpolated from the telemetry, and
   * is `null` where that is not possible.
   */
  readonly points: readonly {
    readonly timeMs: UnixMs;
    readonly independentBytes: number;
    readonly telemetryBytes: number | null;
  }[];
  /** Last OOM kill of this very container within the window of the evidence; `null`: none. */
  readonly oomKilledAtMs: UnixMs | null;
}

/** Another policy that targets the same workload and may act. */
export interface RivalPolicy {
  readonly name: string;
  readonly uid: string;
  readonly priority: number;
}

/**
 * Returns whether a pod has lost its readiness while all other pods of its template are Ready. If other pods fail too,
 * or if the pod has not been Ready since its last start, the cause is not a state of this pod's process.
 */
export const isOnlyUnready = (pod: PodFacts, peers: readonly PodFacts[]): boolean => {
  const others = peers.filter(
    ({ uid, deleting, phase }) =>
      uid !== pod.uid && !deleting && phase !== 'Failed' && phase !== 'Succeeded',
  );
  return (
    !pod.ready &&
    !isNotReadyYet(pod) &&
    pod.containers.every(({ startedAtMs }) => startedAtMs !== null) &&
    others.length > 0 &&
    others.every(({ ready, templateHash }) => ready && templateHash === pod.templateHash)
  );
};

export const serves = ({ ready, deleting }: PodFacts): boolean => ready && !deleting;
