// SPDX-License-Identifier: Apache-2.0
/**
 * What an investigation has seen of a failing workload and its backends. Clues state facts and decide nothing. All of
 * them come from the workload's own namespace. Clients can write into logs, so an error is only a lead.
 */

import type { PodRef, WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { LogPlace } from '../telemetry/log-text.ts';
import type { WorkloadChange } from './change.ts';
import type { ErrorClass } from './fault.ts';

/** The most that one read of a log returns. */
export const LOG_PART = { lines: 500, bytes: 262_144 } as const;

export interface LogRequest extends LogPlace {
  /** Missing: the end of the log. */
  readonly sinceMs?: UnixMs;
  /** The run has ended, although it may not be the previous one yet. */
  readonly hasEnded?: boolean;
}

/** An error that pods have logged since the onset. One that they logged as often before it is no clue. */
export interface ErrorClue {
  readonly type: 'Error';
  /** Who logged it: the failing workload, or a backend. */
  readonly workload: WorkloadRef;
  /** `Crash`: a container logged it just before it exited. `State`: a server has announced it, and not its end. */
  readonly source: 'Log' | 'Crash' | 'State';
  readonly container: string;
  /** The most specific first; may be empty. */
  readonly classes: readonly ErrorClass[];
  /** Short, and without credentials or data. Empty with `quoteCrashLogs` alone, whose line stays in `status.crashLog`. */
  readonly quote: string;
  /** The quote before its data was dropped. It is for decisions, and is never stored or shown. */
  readonly textWithData?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly path?: string | undefined;
  /** The backend that its host or port leads to. */
  readonly server?: WorkloadRef | undefined;
  readonly pods: readonly PodRef[];
  /** Replicas whose log was read and does not have it. Further replicas may not have been read. */
  readonly cleanPods: readonly PodRef[];
  /** For each pod that has it. `before` is `null` if too little of the time before was read. */
  readonly perMinute: { readonly before: number | null; readonly after: number };
  /** Records that were read since the onset. */
  readonly count: number;
  readonly firstMs: UnixMs;
  readonly lastMs: UnixMs;
  /** It was repeated up to the newest read, or the container still crashes. */
  readonly continues: boolean;
  /** A container that started after the onset has it too, so a restart has been tried. */
  readonly survivesRestart: boolean;
}

/** What decisions read of an error. */
export const textOfError = ({ textWithData, quote }: Pick<ErrorClue, 'textWithData' | 'quote'>) =>
  textWithData ?? quote;

/** Access lines with a status from 500 up have become frequent. Nothing else of them is read: clients choose the rest. */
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
   * The pods with a container that has used none since about the onset. Without `isProbed`, a program that has no timers
   * may only have got no work.
   */
  readonly stopped: readonly (PodRef & { readonly isProbed: boolean })[];
  /** A container uses much more than before the onset; `null`: that time was not measured. */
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
  /** Of the output of a command, or of a response's body. */
  readonly classes: readonly ErrorClass[];
  readonly quote: string;
  readonly pods: readonly PodRef[];
  readonly lastMs: UnixMs;
}

/** The claim that is mounted where a container has found no space. */
export interface VolumeClue {
  readonly type: 'Volume';
  readonly workload: WorkloadRef;
  readonly claim: string;
  readonly mountPath: string;
  /** `OnlyClaim`: the error has no absolute path, and the container can write to no other claim. */
  readonly match: 'Path' | 'OnlyClaim';
}

/** Why a workload is taken to call another. */
export interface LinkSource {
  /**
   * The strongest first. `Secret` and `Release` only show that they belong together. `Port` is a guess: the client reads
   * a Secret and names no data store, and this is one of the few in its namespace.
   */
  readonly type: 'Setting' | 'Error' | 'Secret' | 'Release' | 'Port';
  /** Of the variable or ConfigMap, the host, the Secret, the Helm release, or the port. */
  readonly name: string;
}

/** A backend, and its state according to the API server. What it logs is in clues of its own. */
export interface DependencyClue {
  readonly type: 'Dependency';
  /** The client: the failing workload, or at the second hop one of its backends. */
  readonly workload: WorkloadRef;
  readonly hop: 1 | 2;
  /** The name of the Service, or the host as an error gives it. */
  readonly host: string;
  readonly server?: WorkloadRef | undefined;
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
  /** What has reached the server since 30 minutes before the onset. */
  readonly changes: readonly WorkloadChange[];
}

export type Clue = ErrorClue | ResponseClue | CpuClue | ProbeClue | VolumeClue | DependencyClue;

/** Only after `Read` does the lack of a clue mean anything. */
export interface Checked {
  readonly workload: WorkloadRef;
  readonly what: 'Logs' | 'Events';
  readonly result: 'Read' | 'Pending' | 'Disabled' | 'Forbidden' | 'Failed';
  /** How many pods were read. */
  readonly pods: number;
}

export interface Investigation {
  /** Nearer workloads come first, and of each workload the most telling error. */
  readonly clues: readonly Clue[];
  readonly checked: readonly Checked[];
  /** First reads are under way, for ten seconds at most. The clues so far are valid. */
  readonly isPending: boolean;
}

/** Returns what is known now, and starts the reads that are due. Call it in each pass while a symptom fires. */
export type CluesOf = (workload: WorkloadRef, onsetMs: UnixMs) => Investigation;
