// SPDX-License-Identifier: Apache-2.0
/** The terms for describing a fault. The analysis uses them to rank suspects, and the diagnosis to name the cause. */

import type { WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

/** A node of the service graph: a workload, a database or an external service. */
export interface Party {
  readonly name: string;
  /** `null` if it runs outside the cluster, or its workload is unknown. */
  readonly workload: WorkloadRef | null;
  /** For a database or a stand-in, the namespace of its callers: every team has a database called `postgres`. */
  readonly namespace?: string;
  /** It is a workload of another namespace, as its callers report it. What they say is no evidence in that namespace. */
  readonly standsFor?: WorkloadRef;
}

/** Returns the workload that a party is, or stands for. */
export const workloadBehind = ({ workload, standsFor }: Party): WorkloadRef | null =>
  standsFor ?? workload;

/** What an error in a span or a log says. The phrases of each class are in telemetry/logs/error-classes.ts. */
export type ErrorClass =
  | 'LoginRefused'
  | 'Unreachable'
  | 'Timeout'
  /** The other side has closed a connection that was in use. */
  | 'ConnectionLost'
  /** The server answers that it cannot do the work now, as a primary that has become a replica does. */
  | 'ServerState'
  /** A database that this caller used to reach refuses connections. */
  | 'StoppedListening'
  | 'BadStatement'
  /** The runtime reports a mistake in the code, such as a null reference. */
  | 'ProgramBug'
  | 'CertificateExpired'
  | 'TlsFailure'
  | 'NoSpace'
  /** `/dev/shm` is full. It is no volume, although the error speaks of space. */
  | 'NoSharedMemory'
  /** A file system or a database is read-only. For a server that may have become a replica, `ServerState` applies too. */
  | 'ReadOnly'
  | 'PermissionDenied'
  /** The server refuses the account, whatever its password. */
  | 'LoginDisabled'
  /** The server's limit. `PoolExhausted` is the client's. */
  | 'TooManyConnections'
  | 'PoolExhausted'
  | 'TooManyFiles'
  | 'OutOfMemory'
  | 'RateLimited'
  | 'Locked'
  | 'MissingFile'
  | 'DamagedData'
  /** A migration's file differs from the one that was applied. The data is sound. */
  | 'EditedMigration'
  | 'UnknownDatabase'
  | 'BadSetting';

/** How something has failed. `Rollout` is any fault that came with a new pod template. */
export type FaultKind =
  | 'Rollout'
  | 'Configuration'
  | 'Scaling'
  | 'Crash'
  | 'Memory'
  | 'Cpu'
  | 'Volume'
  | 'SlowQuery'
  | 'Database'
  | 'PoolExhausted'
  | 'Network'
  | 'Code'
  | 'Slow'
  | 'Silent'
  | 'Unavailable'
  | 'Upstream'
  | 'Surge'
  | 'Dns'
  | 'Node'
  | 'Zone';

/** Faults that many workloads share. */
const SHARED: readonly FaultKind[] = ['Dns', 'Node', 'Zone'];

/** Returns whether a kind of fault is in the infrastructure that workloads share. */
export const isShared = (kind: string | undefined): boolean => SHARED.some((each) => each === kind);

/** Returns whether a kind of fault came with a release or a setting. */
export const isCausedByChange = (kind: string | undefined): boolean =>
  kind === 'Rollout' || kind === 'Configuration';

/** Kinds that more load or fewer pods can cause. */
export const LOAD_FAULT_KINDS: readonly FaultKind[] = [
  'Slow',
  'Cpu',
  'PoolExhausted',
  'SlowQuery',
  'Network',
  'Silent',
];

/** Kinds that come from outside a workload. No change is blamed for them because of its timing alone. */
export const FROM_OUTSIDE: readonly FaultKind[] = ['Network', 'Upstream', 'Surge', ...SHARED];

/**
 * The evidence for and against a release as the cause of a fault. "The new pods" are those of the release. The texts
 * are about the release's own namespace.
 */
export interface ReleaseEvidence {
  /** Hash of its pod template. */
  readonly template: string;
  /**
   * - `Contrast`: the new pods have the fault, and the previous ones do not.
   * - `NotReady`: no new pod has been Ready. Whether the template explains that is decided from the manifests.
   * - `Pending`: the telemetry that will decide is due within a minute or two.
   * - `None`: only the timing points to the release.
   * - `Cleared`: the release did not cause the fault. A suspect never has this kind.
   */
  readonly kind: 'Contrast' | 'NotReady' | 'Pending' | 'None' | 'Cleared';
  /** What is wrong with the new pods. Missing if no comparison showed anything. */
  readonly fault?: 'crashes' | 'readiness' | 'errors' | 'latency';
  /** The workloads in the same namespace that the workload is known to call. */
  readonly dependencies?: readonly WorkloadRef[];
  /** Requests are harmed and there are no traces, so any workload in the namespace may be a callee that explains it. */
  readonly hasUnknownCallees?: true;
  /** Takes the place of `startupExits` if requests fail meanwhile, so that waiting for the new pods is not harmless. */
  readonly failsDuringStartup?: NonNullable<ReleaseEvidence['startupExits']>;
  /** What was observed, as a clause. */
  readonly text: string;
  /** The new pods are only slow, and so young that they may still be warming up. */
  readonly isCold?: true;
  /** The error classes of the new pods' own requests and calls. What their callers report is left out. */
  readonly errors?: readonly ErrorClass[];
  /** At least one new pod has been Ready. */
  readonly hasBeenReady?: true;
  /** The outcome of the new pods' requests, if known. `AllFailed` requires that all were seen, from the first on. */
  readonly requests?: 'AllFailed' | 'SomeSucceeded';
  /** The previous pods served well while the new ones had the fault. */
  readonly isSideBySide?: true;
  /** The rollout stopped all previous pods first, so the new ones may only suffer from the requests that have piled up. */
  readonly followsGap?: true;
  /** Present if the new pods have exited only before they were first Ready, and no request is seen to suffer. */
  readonly startupExits?: {
    /** The latest start and the latest end of the runs that have ended. */
    readonly lastStartMs: UnixMs;
    readonly lastEndMs: UnixMs;
    /** When the first new pod became Ready after all. */
    readonly firstReadyMs?: UnixMs;
  };
  /** The last failed pull reported that the image does not exist. */
  readonly isImageMissing?: true;
  /** How much longer the new containers take to become Ready than the previous ones, if the difference is clear. */
  readonly slowerStartMs?: number;
  /** The longest finished run of a new container. A pod's status keeps only the last run. */
  readonly longestRunMs?: number;
  /** The containers of the last replaced pod, if they had higher limits than the new ones. */
  readonly previousLimits?: readonly {
    readonly name: string;
    readonly memoryLimitBytes: number;
    readonly cpuLimitCores: number;
  }[];
  /** Other changes that could explain the fault as well, each as a clause. */
  readonly alternatives: readonly string[];
  /** Present if all alternatives are edits of the workload's own ConfigMaps. */
  readonly editedConfigMaps?: readonly string[];
  /** One alternative is a failure or a rise in load, which cannot have been deployed with the release. */
  readonly hasOtherFault?: boolean;
}

/** The probability that a cause must reach before any action relies on it. */
export const MIN_CAUSE_PROBABILITY = 0.9;
