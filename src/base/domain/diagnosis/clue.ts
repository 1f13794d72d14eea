// SPDX-License-Identifier: Apache-2.0
/**
 * Clues: what an investigation has seen in the logs, Events and CPU time of a failing workload and its backends. A clue
 * states a fact and decides nothing. All clues come from the workload's own namespace. Clients can get text into logs,
 * so a logged error is only a hint, never proof. The "onset" is the time at which the fault began.
 */

import type { PodRef, WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { LogPlace } from '../telemetry/log-text.ts';
import type { Protocol } from '../telemetry/logs/protocols.ts';
import type { WorkloadChange } from './change.ts';
import type { ErrorClass } from './fault.ts';

/** The limits of one read of a log. */
export const LOG_PART = { lines: 500, bytes: 262_144 } as const;

/** Begins a tail that has fewer lines than were asked for, although the log has more. Every real line has a timestamp. */
export const EARLIER_LINES = '...\n';

export interface LogRequest extends LogPlace {
  /** If missing, the end of the log is read. */
  readonly sinceMs?: UnixMs;
  /** The container run has ended, although the kubelet may not list it as the previous one yet. */
  readonly hasEnded?: boolean;
}

/** An error that pods have logged since the onset. An error that was just as frequent before the onset is left out. */
export interface ErrorClue {
  readonly type: 'Error';
  /** The workload that logged the error: the failing one, or a backend. */
  readonly workload: WorkloadRef;
  /** `Crash`: logged just before a container exited. `State`: a server has announced a state, and not yet its end. */
  readonly source: 'Log' | 'Crash' | 'State';
  readonly container: string;
  /** The most specific first; may be empty. */
  readonly classes: readonly ErrorClass[];
  /** Short, and without credentials or user data. */
  readonly quote: string;
  /** The quote before its data was dropped. It is for decisions, and is never stored or shown. */
  readonly textWithData?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly path?: string | undefined;
  /** The backend that the error's host or port leads to. */
  readonly server?: WorkloadRef | undefined;
  /** The kinds of server that its words or its port fit. Empty if they show none, or the workload's own kind. */
  readonly protocols?: readonly Protocol[];
  readonly pods: readonly PodRef[];
  /** The other replicas whose name or address is in the error. The pods that log it are then only witnesses. */
  readonly peers?: readonly PodRef[];
  /** The replicas whose log was read and does not have the error. Other replicas may not have been read. */
  readonly cleanPods: readonly PodRef[];
  /** The rate in each affected pod, before and after the onset. `before` is `null` if too little of the log was read. */
  readonly perMinute: { readonly before: number | null; readonly after: number };
  /** How many log records with the error were read since the onset. */
  readonly count: number;
  readonly firstMs: UnixMs;
  readonly lastMs: UnixMs;
  /** The error was repeated up to the newest read, or the container still crashes. */
  readonly continues: boolean;
  /** A container that started after the onset logs the error too, so a restart has already been tried. */
  readonly survivesRestart: boolean;
}

/** Returns the text of an error that decisions match against. */
export const textOfError = ({ textWithData, quote }: Pick<ErrorClue, 'textWithData' | 'quote'>) =>
  textWithData ?? quote;

/** Access log lines with a status of 500 or more have become frequent. Clients control the rest of such a line, so only the status is read. */
export interface ResponseClue
  extends Pick<ErrorClue, 'workload' | 'pods' | 'cleanPods' | 'count' | 'continues' | 'lastMs'> {
  readonly type: 'Responses';
  readonly status: number;
}

/** What the kubelet's metrics say of the CPU time of a workload's containers. */
export interface CpuClue {
  readonly type: 'Cpu';
  readonly workload: WorkloadRef;
  /**
   * The pods with a container that has used no CPU time since about the onset. Unless the pod `isProbed`, that may only
   * mean that a program without timers has had no work.
   */
  readonly stopped: readonly (PodRef & { readonly isProbed: boolean })[];
  /** Whether a container uses much more CPU than before the onset. `null` if the time before was not measured. */
  readonly isBusy: boolean | null;
  /** Every container has a sample of this time, or a later one. */
  readonly seenMs: UnixMs;
}

/** What the kubelet's Events say about a probe since the onset. */
export interface ProbeClue {
  readonly type: 'Probe';
  readonly workload: WorkloadRef;
  readonly probe: 'Readiness' | 'Liveness' | 'Startup';
  /** `Status`: the program responds with an error. `Redirect`: the probe passes, with a warning. */
  readonly result: 'Status' | 'Redirect' | 'Timeout' | 'Refused' | 'Failed';
  readonly status?: number | undefined;
  /** The error classes in the output of the probe's command, or in the body of its response. */
  readonly classes: readonly ErrorClass[];
  readonly quote: string;
  readonly pods: readonly PodRef[];
  readonly lastMs: UnixMs;
}

/** The volume claim that is mounted where a container has run out of space. */
export interface VolumeClue {
  readonly type: 'Volume';
  readonly workload: WorkloadRef;
  readonly claim: string;
  readonly mountPath: string;
  /** `OnlyClaim`: the error has no absolute path, and the container can write to no other claim. */
  readonly match: 'Path' | 'OnlyClaim';
}

/** A reason to assume that one workload calls another. */
export interface LinkSource {
  /**
   * Listed from the strongest to the weakest. `Secret` and `Release` only show that the two workloads belong together.
   * `Port` is a guess: the client reads a Secret and names no data store, and the server is one of the few data stores
   * in the namespace.
   */
  readonly type: 'Setting' | 'Error' | 'Secret' | 'Release' | 'Port';
  /** Depending on `type`: the variable or ConfigMap, the host, the Secret, the Helm release, or the port. */
  readonly name: string;
}

/** A backend, and its state according to the API server. The backend's log errors are separate clues. */
export interface DependencyClue {
  readonly type: 'Dependency';
  /** The client: the failing workload, or at the second hop one of its backends. */
  readonly workload: WorkloadRef;
  readonly hop: 1 | 2;
  /** The name of the Service, or the host as an error gives it. */
  readonly host: string;
  readonly server?: WorkloadRef | undefined;
  /** What the server speaks, according to its ports or its name. Empty if that is not known. */
  readonly protocols?: readonly Protocol[];
  readonly sources: readonly LinkSource[];
  /**
   * `Degraded`: some pods are Ready. `Down`: none is, or the Service selects none. `Stopped`: scaled to zero.
   * `Missing`: the namespace has no such Service. `Outside`: not in this namespace, so nothing was read.
   */
  readonly state: 'Ready' | 'Degraded' | 'Down' | 'Stopped' | 'Missing' | 'Outside';
  /** Since when a pod has not been Ready. */
  readonly unreadySinceMs?: UnixMs | undefined;
  /** The newest start of a container, if it is later than two minutes before the onset. */
  readonly restartedMs?: UnixMs | undefined;
  /** The changes that have reached the server since 30 minutes before the onset. */
  readonly changes: readonly WorkloadChange[];
}

/** A setting names a server outside the namespace. Its host is left out, because it may be a part of a password. */
export interface OutsideClue {
  readonly type: 'Outside';
  readonly workload: WorkloadRef;
  /** The variable, or the key of a ConfigMap. */
  readonly setting: string;
  /** Empty if the setting does not show them. */
  readonly protocols: readonly Protocol[];
}

/** What the log and the CPU time of a worker show of its work. */
export interface WorkerActivity {
  /**
   * - `Stopped`: all or one kind of its usual work ended at about the onset, and it is in the middle of no job.
   * - `Slowed`: such work has become much rarer.
   * - `Busy`: it has a long job, or keeps computing.
   * - `Paused`: it has stopped, and has logged a pause.
   * - `Unknown`: it logs nothing steadily, or its log could not be read.
   */
  readonly state: 'Stopped' | 'Slowed' | 'Busy' | 'Paused' | 'Working' | 'Unknown';
  /** Missing if it is `Working` or `Unknown`. */
  readonly sinceMs?: UnixMs | undefined;
  /** It repeats a warning that it did not log before. */
  readonly warns: boolean;
  /** It has logged that it no longer consumes one of its queues. */
  readonly hasLeftQueue?: boolean;
}

/** A workload that serves no requests, and uses a store of the failing one. Or the failing one, if that is a worker. */
export interface WorkerClue
  extends WorkerActivity,
    Pick<DependencyClue, 'unreadySinceMs' | 'changes'> {
  readonly type: 'Worker';
  readonly workload: WorkloadRef;
  /** It is the failing workload itself. */
  readonly isSubject?: true;
  readonly pods: DependencyClue['state'];
  /** Its brokers and databases in the namespace. */
  readonly stores: readonly WorkloadRef[];
  /** Since when each of them has had a Ready pod; Infinity if one has none. */
  readonly reachableMs: UnixMs;
  /** They are no clues of their own, because they explain no failed request of the failing workload. */
  readonly errors: readonly ErrorClue[];
}

export type Clue =
  | WorkerClue
  | OutsideClue
  | ErrorClue
  | ResponseClue
  | CpuClue
  | ProbeClue
  | VolumeClue
  | DependencyClue;

/** Whether the logs or Events of a workload could be read. A missing clue means something only after `Read`. */
export interface Checked {
  readonly workload: WorkloadRef;
  readonly what: 'Logs' | 'Events';
  readonly result: 'Read' | 'Pending' | 'Disabled' | 'Forbidden' | 'Failed';
  /** How many pods were read. */
  readonly pods: number;
}

export interface Investigation {
  /** The nearest workloads come first, and for each workload its most informative error. */
  readonly clues: readonly Clue[];
  readonly checked: readonly Checked[];
  /** First reads are under way, for ten seconds at most. The clues so far are valid. */
  readonly isPending: boolean;
  /** Too many workloads of its namespace fail for all to be read in full. */
  readonly isInStorm?: true;
}

/** Returns what is known now, and starts the reads that are due. Call it in each pass while a symptom fires. */
export type CluesOf = (workload: WorkloadRef, onsetMs: UnixMs) => Investigation;

/** An indirect sign that a backend is down: a failure of its client, or the outage of a workload that may be one. */
export interface Trouble {
  readonly type: 'RequestsFail' | 'NotReady' | 'Down';
  /** The client. For `Down`, the possible backend. */
  readonly workload: WorkloadRef;
  readonly sinceMs: UnixMs;
  /** It is known to have lasted until this time. */
  readonly untilMs: UnixMs;
  /** It has ended within the last minutes. */
  readonly isOver: boolean;
}

export type TroublesOf = (workload: WorkloadRef, onsetMs: UnixMs) => readonly Trouble[];
