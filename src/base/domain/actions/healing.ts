// SPDX-License-Identifier: Apache-2.0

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

/**
 * What is believed to be wrong, and why: one piece of evidence, with the incident that it belongs to.
 */
export interface Diagnosis {
  /** Name of the Incident. */
  readonly incident: string;
  readonly cause: string;
  readonly subject: ContainerRef;
  readonly evidence: Evidence;
  /** Of a symptom whose cause lies in the same workload: how that has failed. */
  readonly fault?: Pick<Suspect, 'kind' | 'podUid' | 'release'> & {
    /** That pod is still starting, or the kubelet has restarted it since the fault began. Another start adds nothing. */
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

/** The step of a policy's ladder that a plan stands for. */
export interface PlanStep {
  readonly index: number;
  readonly name: string;
  /** API name of the action, for example `restart`. */
  readonly action: string;
}

export const RESTART_EXCEPTIONS = ['Cooldown', 'Rollout'] as const;
export type RestartException = (typeof RESTART_EXCEPTIONS)[number];

/** What is proposed for one target: judged by the guards, rehearsed, then recorded. */
export interface Plan {
  readonly policyUid: string;
  readonly incident: string;
  readonly step: PlanStep;
  readonly target: ContainerRef & { readonly workload: WorkloadRef };
  readonly diagnosis: Diagnosis;
  /** Live plans act; the others are rehearsed only and judged by simulated records. */
  readonly live: boolean;
  /** True: a live plan that acts only once a person has approved its record. */
  readonly needsApproval?: boolean;
  /** Why it needs approval, if neither the mode nor the action says so. */
  readonly askedFor?: ApprovalReason;
  /** It is refused if it turns out to need approval, because a better request exists or follows. */
  readonly isOnlyAutomatic?: true;
  /**
   * The other pods of a call cycle, each with the plan of its own policy, or the further workloads of a revert. All of
   * them pass the guards and share one HealingAction, or nothing is done.
   */
  readonly together?: readonly Plan[];
  /** What a revert is to restore, until it is recorded. */
  readonly revert?: RevertProposal;
  /** Set if the action is tried on the target, and then applied to the other pods. */
  readonly trial?: TrialSpec;
  /** Set if the step names the trigger, with the hash of the pod template. */
  readonly rule?: {
    readonly revision: string;
    readonly alert?: RuleAlert | undefined;
    readonly diagnosedCause?: string | undefined;
    readonly container?: string | undefined;
    readonly claim?: string | undefined;
  };
  /** The HealingAction that it takes back, and whose cooldown and budget therefore do not hold it up. */
  readonly takesBack?: string;
  /** The default cooldowns or budget would last beyond the OOM kill, so it asks for an exception. */
  readonly skipsCooldown?: true;
}

export const asking = (plan: Plan, askedFor: ApprovalReason): Plan => ({
  ...plan,
  needsApproval: true,
  askedFor,
});

/** Returns whether a plan is for the memory leak of one container. */
export const isLeakPlan = ({ diagnosis }: Pick<Plan, 'diagnosis'>): boolean =>
  diagnosis.cause === 'MemoryLeak' && diagnosis.evidence.symptom === undefined;

/** The mode that a plan is made for, as its record says it. */
export const modeOfPlan = ({
  live,
  needsApproval = false,
}: Pick<Plan, 'live' | 'needsApproval'>): 'DryRun' | 'Approve' | 'Auto' => {
  if (!live) return 'DryRun';
  return needsApproval ? 'Approve' : 'Auto';
};

/** Which nodes a pod may go to, as its spec says; what is left out asks for nothing. */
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
  /** It asks for more than labels. */
  readonly hasFields: boolean;
}

/** A taint that a pod puts up with. An empty key stands for all, an empty effect too. */
export interface Toleration {
  readonly key: string;
  readonly operator: string;
  readonly value: string;
  readonly effect: string;
}

/** A node as the scheduler would look at it, without its room. */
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
  /** The same besides one pod; `null`: no pod is meant, or the requests are not told pod by pod. */
  readonly others: { readonly besides: string; readonly served: ServedRequests } | null;
}

/** An object that owns another and controls it. */
export interface Controller {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

/** A pod as the guards see it: a live read of the API server, reduced to what they judge. */
export interface PodFacts {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly createdAtMs: UnixMs;
  readonly deleting: boolean;
  readonly ready: boolean;
  /** Missing: it is Ready, or does not say since when it is not. */
  readonly notReadySinceMs?: UnixMs;
  /** While it is not Ready: until when its manifest lets it start. */
  readonly startsUntilMs?: UnixMs;
  /** While it is not Ready: when it got its node. Missing: at its creation, or not yet. */
  readonly scheduledAtMs?: UnixMs;
  /** Only with Karpenter's protection, which counts from then. */
  readonly startTimeMs?: UnixMs | null;
  /** Present if its containers are Ready and readiness gates are not: their condition types. */
  readonly closedGates?: readonly string[];
  readonly phase: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly nodeName: string | null;
  /** True when a mirror annotation says that the kubelet made it from a file. */
  readonly isStatic: boolean;
  readonly containers: readonly {
    readonly name: string;
    readonly restartCount: number;
    readonly startedAtMs: UnixMs | null;
    readonly memoryLimitBytes: number | null;
    readonly heapCeiling?: HeapCeiling;
    readonly cpuLimitCores?: number;
    readonly lastTermination: ContainerFacts['lastTermination'];
  }[];
  /** For `runningImages`; missing: the kubelet has reported no digest. */
  readonly images?: string;
  readonly templateHash: string;
  /** `null`: nobody controls it. */
  readonly controller: Controller | null;
  /** Names of its volume claims. */
  readonly claims: readonly string[];
  /** The first of its volumes that is a claim to which it can write; missing: it has none. */
  readonly writableVolume?: string;
  /** It has files that outlast a restart of its containers, and end with the pod. */
  readonly hasEmptyDir?: true;
  /** What no second pod can have at the same time, in words: `host port 80`. Volume claims are told apart. */
  readonly exclusive: readonly string[];
  /** Missing: any node will do. */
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
  /** `Rolling`: by itself. `OnDelete`: to a pod that somebody deletes. `Paused`: not now. */
  readonly mode: 'Rolling' | 'OnDelete' | 'Paused';
  /** Only of an Argo Rollout. */
  readonly isAborted?: true;
  /** Only of a DaemonSet. */
  readonly maxUnavailable?: string;
  /** How many pods are to keep the old one: `partition` of a StatefulSet. */
  readonly partition: number;
  /** Hash of a template: of a StatefulSet the newest (see {@link REVISION_LABEL}), of an Argo Rollout the stable one. */
  readonly revision: string;
}

/** What only an Argo Rollout has. */
export interface ArgoFacts {
  /** Hash of its newest template. */
  readonly current: string;
  /** That template is neither promoted nor aborted. */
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
  /** Missing: the object does not say. */
  readonly createdAtMs?: UnixMs | undefined;
  readonly desiredReplicas: number;
  /** Pods that there are, of any template. */
  readonly presentReplicas: number;
  readonly readyReplicas: number;
  /** Pods with the newest template. */
  readonly updatedReplicas: number;
  readonly update: UpdateFacts;
  /** Of a DaemonSet: its template is privileged, or uses the host's network. */
  readonly hasHostAccess?: true;
  /** Of a DaemonSet: its template has a host port or a critical priority. */
  readonly isCritical?: true;
  readonly generation: number;
  readonly observedGeneration: number;
  readonly labels: Readonly<Record<string, string>>;
  /** Labels that each of its pods has; its selector may ask for more. */
  readonly podLabels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  /** `null`: it has no ReplicaSets. */
  readonly rollout: RolloutFacts | null;
  readonly argo?: ArgoFacts;
  /** Why the API server refuses its pods; missing: no condition says so. */
  readonly createFailure?: string;
  /** Missing: its manifest has none. */
  readonly progressDeadlineMs?: number;
  /** Only if it is below the default. */
  readonly revisionHistoryLimit?: number;
  readonly cron?: CronFacts;
  /** Of a watched StatefulSet. */
  readonly store?: RecognizedStore;
  /** Its object is not read: all of this follows from its pods. */
  readonly isInferred?: true;
}

/** False for the preview pods of a blue-green update, and for the previous ones after it. */
export const getsTraffic = ({ argo }: WorkloadFacts, { templateHash }: PodFacts): boolean =>
  (argo?.active ?? templateHash) === templateHash;

/** What else in the namespace goes by the labels of pods, and the volume claims of one of them. */
export interface PodSurroundings {
  /** Services, NetworkPolicies and PodDisruptionBudgets. */
  readonly selecting: readonly {
    readonly kind: string;
    readonly name: string;
    readonly selector: Selector;
    /** Of a PodDisruptionBudget: false when fewer pods are healthy than it demands, or it cannot be judged. */
    readonly isMet: boolean;
    /** Of a PodDisruptionBudget: how many Ready pods may be evicted now. */
    readonly disruptionsAllowed?: number;
    /** Of a PodDisruptionBudget: it is computed from the replicas of the pods' owners. */
    readonly isRelative?: true;
  }[];
  /** Access modes of each volume claim by name. */
  readonly claims: Readonly<Record<string, readonly string[]>>;
}

/** A state of the workload, now or to come; guards judge each, not only the last. */
export interface PredictedState {
  /** A pod that does not exist yet has no name, no uid and no node. */
  readonly pods: readonly PodFacts[];
  readonly desiredReplicas: number;
  /** Of the present state: the policy lets an approver accept that one of two pods, or the only one, stops first. */
  readonly mayStopOne?: boolean;
  /** Of the present state: the stricter default limits apply, even if every replica stays Ready. */
  readonly countsAsDisruptive?: true;
}

/** Most pods that are predicted to come: anybody who may edit a workload can ask for two billion replicas. */
export const MAX_PODS_TO_COME = 10_000;

/** Counts the replicas that serve in a state. */
export const readyReplicasIn = ({ pods }: PredictedState): number =>
  pods.filter(({ ready, deleting }) => ready && !deleting).length;

/** Tells whether fewer replicas serve in any state than in the first, the present one. */
export const isDisruptive = ([present, ...later]: readonly PredictedState[]): boolean =>
  // Without a present state nobody knows.
  present === undefined ||
  present.countsAsDisruptive === true ||
  later.some((state) => readyReplicasIn(state) < readyReplicasIn(present));

/** A record as the limits see it. */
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
  /** It has not ended, and does not merely wait for a person: it acts, or may at any moment. */
  readonly open: boolean;
  readonly lineageGeneration: number;
  readonly attempt: number;
  /** False: at no moment are fewer replicas ready than before. */
  readonly disrupts: boolean;
  readonly createdAtMs: UnixMs;
  /** When the effect was first known or sent; `null`: nothing was ever sent. */
  readonly actedAtMs: UnixMs | null;
  /** When the replacement was Ready; `null`: there is none yet. */
  readonly replacedAtMs: UnixMs | null;
  readonly finishedAtMs: UnixMs | null;
  /** For a rollback that suspended Argo CD or Flux: why that ended; `null` while it lasts. */
  readonly resumedFor?: string | null;
  /** Says who has restored the values that it replaced. */
  readonly overwritten?: string;
  /** For a rule: the name of its step. */
  readonly rule?: string;
  /** For a revert: the digest of its values. */
  readonly digest?: string;
  /** What a new pod of this revision ran in the place of the previous images. */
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
    /** When its last pod was done; `null`: not yet. */
    readonly appliedMs: UnixMs | null;
  };
  /** The other pods of a call cycle that it replaces. */
  readonly together?: readonly Pick<ActionSummary, 'policyUid' | 'workloadUid' | 'container'>[];
}

/** The same quantity from two independent sources at the same moments. */
export interface CorroborationSeries {
  readonly quantity: string;
  /** Oldest first; `independentBytes` by metrics.k8s.io, `telemetryBytes` interpolated, `null` where it cannot be. */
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

/** If others fail too, or a new process did, the cause is not in this process. */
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
