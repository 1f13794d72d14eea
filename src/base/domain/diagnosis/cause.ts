// SPDX-License-Identifier: Apache-2.0
/**
 * The cause of a fault that an action may rely on, and the names of the checks that decide a cause or rule out a
 * restart. The checks themselves are in control/healing/diagnose. Their names and descriptions are here, because
 * Incidents and guards show them too.
 */

import type { UnixMs } from '../runtime/clock.ts';
import type { ErrorClass, FaultKind, Party, ReleaseEvidence } from './fault.ts';

/** The actionable cause of a fault. Remedies and guards read this, and never the ranking behind it. */
export interface Cause {
  readonly party: Party;
  readonly kind: FaultKind;
  /** The cause is certain enough to act on it, and to take no action on its victims. */
  readonly isConfirmed: boolean;
  readonly onsetMs: UnixMs;
  /** The only replica that shows the fault. `null` if several do, or if that is unknown. */
  readonly podUid: string | null;
  /** Present while the party's last release may be the cause. */
  readonly release?: ReleaseEvidence | undefined;
  /** A feature flag changed just before the fault. */
  readonly followsFlag: boolean;
  /** Errors in OTLP logs are among the signs that point to the party. */
  readonly hasLoggedSign?: true;
  /** The classes of the party's own errors, and of those together with its callers' errors. None comes from a log. */
  readonly errors: Readonly<Record<'own' | 'withCallers', readonly ErrorClass[]>>;
  readonly victimUids: readonly string[];
}

export const isCauseIn = ({ party }: Cause, workloadUid: string): boolean =>
  party.workload?.uid === workloadUid;

/** The checks that blame a backend because of what its pods show. */
const BACKEND_CHECKS = {
  BackendDown: 'a backend has had no Ready pod since the failures began',
  BackendRestarted: 'a backend restarted as the failures began, and they have not outlasted that',
} as const;

/** The checks that follow a lead, which is a hint from logs, probes or CPU time. They never confirm a cause. */
const LEAD_CHECKS = {
  NoSpace: 'a volume of the workload or of a backend has no space left',
  QueueStalled: 'the queue of the workload no longer drains, because it has stopped or is busy',
  Frozen: 'a process of the workload or of a backend has stopped using CPU time',
  WorkerStalled: 'clients wait for the results of a worker that has stopped, is busy, or fails',
  OneReplica: 'only one replica logs a new error, or fails its requests or its probe',
  StatementsWait: 'a database cancels statements that take too long',
  BackendError: 'a backend logs a new error that explains the failures',
  BackendRejects: "the workload logs a backend's response with an error",
  OwnError: 'the workload logs a new error of its own',
  BackendNotReady: 'a workload that it may call has had no Ready pod since the failures began',
  BackendBusy: 'the workload waits, and its database uses much more CPU time than before',
  BackendSilent: 'the workload logs that it cannot reach a backend',
  OutsideService: 'the workload logs an error about a server outside its namespace',
  NewProcessHangs: 'a new process hangs too, and the workload has one backend',
  ReplicasHang: 'probes time out in all replicas, and the workload has one backend',
  ProbeTimesOut: 'the probe of its only pod has begun to time out, and it has no known backend',
  StaleState:
    'the errors of a backend have ended, and the same process of the workload still fails',
  Maintenance: 'the workload responds with status 503, and nothing logs an error',
} as const;

/** All cause checks in the order in which they run, each with what it has found if it decides the cause. */
export const CAUSE_CHECKS = {
  Recreated: 'the telemetry points to a workload that has since been created again',
  ProxyPassesOn: 'a proxy passes on failures that it cannot attribute to a backend',
  VolumeFull: "the kubelet's metrics show a full volume",
  Overload: 'a proxy shows that requests have doubled, and that more of them succeeded than before',
  CpuLimit: 'metrics-server shows the slow pods at their CPU limit',
  PodsMissing: 'the workload should have pods, and has none',
  SettingsUnread: 'the ConfigMaps of the suspect could not be read',
  SharedSlowness: 'unrelated namespaces became slow on one node at the same time',
  SharedPlace: 'several workloads fail only on one node or in one zone',
  ...BACKEND_CHECKS,
  Outage: 'Kubernetes reports why the workload is unavailable',
  Change: 'a recent change fits the fault',
  Release: 'the last release was compared with the previous one',
  ...LEAD_CHECKS,
  NotKnown: 'no check found a cause',
  Telemetry: 'the telemetry points here, and no other check says more',
} as const;

export type CauseCheck = keyof typeof CAUSE_CHECKS;
export type BackendCheck = keyof typeof BACKEND_CHECKS;
export type LeadCheck = keyof typeof LEAD_CHECKS;

/** Returns whether a check blames a backend because of what its pods show. False if no check is given. */
export const blamesBackend = (check = ''): boolean => check in BACKEND_CHECKS;
/** Returns whether a check follows a lead, and so cannot confirm a cause. False if no check is given. */
export const restsOnLead = (check = ''): boolean => check in LEAD_CHECKS;

interface RestartCheckTraits {
  readonly verdict: 'Wait' | 'CannotHelp';
  readonly description: string;
  /** It also withdraws a request for a restart that is already open. */
  readonly endsRequest?: true;
  /** The fault may be in a backend. */
  readonly mayBeOfBackend?: true;
  /** It also warns against a restart by hand, so it is reported before the check of another place. */
  readonly warnsOfRestart?: true;
}

/** The checks that rule out a restart for now (`Wait`) or for good (`CannotHelp`), each with what it has found. */
export const RESTART_CHECKS = {
  Investigating: {
    verdict: 'Wait',
    mayBeOfBackend: true,
    description: 'the logs are being read, or a sample of CPU time is due',
  },
  OutsideOfPods: {
    verdict: 'CannotHelp',
    endsRequest: true,
    mayBeOfBackend: true,
    description: 'the error is in data, settings or code, which a new pod gets too',
  },
  SchemaDiffers: {
    verdict: 'CannotHelp',
    endsRequest: true,
    mayBeOfBackend: true,
    warnsOfRestart: true,
    description:
      'a table or column is missing, and a program may create an empty one when it starts, so check the schema before a restart',
  },
  StoreRecovering: {
    verdict: 'Wait',
    endsRequest: true,
    mayBeOfBackend: true,
    description: 'the store reports that it is starting, recovering or changing its role',
  },
  WorkerBusy: {
    verdict: 'Wait',
    endsRequest: true,
    description: 'the worker is paused or has a job, which a restart would cut off',
  },
  WorkerLacksServer: {
    verdict: 'Wait',
    description: 'the worker cannot reach a server that may be down',
  },
  NewProcessFails: {
    verdict: 'CannotHelp',
    description: 'a process that started after the onset fails too',
  },
  StoreServes: {
    verdict: 'CannotHelp',
    description: 'the store still serves requests, and no known error shows that it is stuck',
  },
  NoSecondClue: {
    verdict: 'CannotHelp',
    description: 'the backend shows no fault, and one client may have caused the errors',
  },
  NoTarget: { verdict: 'CannotHelp', description: 'the cause is no target of the policy' },
  DependencyDown: { verdict: 'Wait', description: 'a workload that it may depend on is down' },
  FewErrors: { verdict: 'Wait', description: 'too few requests fail for a trial to show anything' },
  Recovering: {
    verdict: 'Wait',
    description:
      'the failures have ended, or none is known since it or a possible backend came back',
  },
  Starting: { verdict: 'Wait', description: 'one of its containers has only just started' },
  WhichReplica: {
    verdict: 'Wait',
    description:
      'nothing shows which replicas fail, and one that works might be stopped before its replacement starts',
  },
  NotWorthOutage: {
    verdict: 'Wait',
    endsRequest: true,
    description:
      'its only pod still serves and may have to stop first, and a restart seldom helps against damaged data, a full volume or an outside service that refuses connections',
  },
  MayNotStart: {
    verdict: 'Wait',
    description:
      "its only pod still serves and would stop first, and the server's error may keep a new one from starting",
  },
  SharedFault: { verdict: 'Wait', description: 'another workload began to fail at the same time' },
  BusyDatabase: {
    verdict: 'Wait',
    description: 'the database is busy, and would get the same statements again',
  },
  WrongAddress: {
    verdict: 'CannotHelp',
    description: 'its pods respond to the kubelet, so the failing calls go elsewhere',
  },
  TooEarly: {
    verdict: 'Wait',
    description: 'too little points to the process so far, and the cause may yet show elsewhere',
  },
  SuspectChange: { verdict: 'Wait', description: 'a recent change probably explains the fault' },
  Tried: { verdict: 'CannotHelp', description: 'a new pod did no better' },
  NoSuspicion: {
    verdict: 'Wait',
    description: 'nothing points to a state that all its pods would lose in a restart',
  },
} as const satisfies Record<string, RestartCheckTraits>;

const RESTART_CHECKS_BY_NAME = new Map<string, RestartCheckTraits>(Object.entries(RESTART_CHECKS));

/** Returns `undefined` for a check that allows a restart, and for one of another version. */
export const restartCheckOf = (name = ''): RestartCheckTraits | undefined =>
  RESTART_CHECKS_BY_NAME.get(name);

export type RestartCheck = keyof typeof RESTART_CHECKS;

export interface RestartVerdict {
  readonly verdict: 'MayHelp' | 'Wait' | 'CannotHelp';
  readonly check: string;
}
