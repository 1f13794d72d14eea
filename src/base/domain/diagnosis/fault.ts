// SPDX-License-Identifier: Apache-2.0
/** The terms in which a fault is described, by the ranking and by the cause that is decided from it. */

import type { WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

/** A node of the service graph. */
export interface Party {
  readonly name: string;
  /** `null`: it runs outside the cluster, or nobody knows where. */
  readonly workload: WorkloadRef | null;
  /** For a database without a workload, the namespace of its callers: every team has one called `postgres`. */
  readonly namespace?: string;
}

/** `ServerState`: the server answers that it cannot do the work now, as a primary that has become a replica does. */
export type ErrorClass =
  | 'LoginRefused'
  | 'Unreachable'
  | 'Timeout'
  /** The other side has closed a connection that was in use. */
  | 'ConnectionLost'
  | 'ServerState'
  /** A database that this caller used to reach refuses connections. */
  | 'StoppedListening'
  | 'BadStatement'
  /** The runtime reports a mistake in the code, such as a null reference. */
  | 'ProgramBug'
  | 'CertificateExpired'
  | 'TlsFailure'
  | 'NoSpace'
  /** Of a file system or a database. For a server that may have become a replica, `ServerState` comes with it. */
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
  | 'UnknownDatabase'
  | 'BadSetting';

/** In which way something has failed. `Rollout`: whatever it is, it came with a new template. */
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

/** Returns whether a kind of fault is of the infrastructure that workloads share. */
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

/** What no change is blamed for by its time alone. */
export const FROM_OUTSIDE: readonly FaultKind[] = ['Network', 'Upstream', 'Surge', ...SHARED];

/** What speaks for and against a release as the cause of a fault. Its texts are about the release's own namespace. */
export interface ReleaseEvidence {
  /** Hash of its pod template. */
  readonly template: string;
  /**
   * - `Contrast`: its pods have the fault in a way that the previous ones do not.
   * - `NotReady`: none of its pods has been Ready. Whether the template explains that is decided from the manifests.
   * - `Pending`: the telemetry that will decide is due within a minute or two.
   * - `None`: only the time points to it.
   * - `Cleared`: the fault is not its own. No suspect has this.
   */
  readonly kind: 'Contrast' | 'NotReady' | 'Pending' | 'None' | 'Cleared';
  /** What is wrong with its own pods; missing: nothing that was compared. */
  readonly fault?: 'crashes' | 'readiness' | 'errors' | 'latency';
  /** The workloads of its namespace that it is known to call. */
  readonly dependencies?: readonly WorkloadRef[];
  /** Requests are harmed, and without traces any workload of its namespace may be a callee that explains it. */
  readonly hasUnknownCallees?: true;
  /** Its pods exit before they are Ready, which might be a slow start if requests did not fail meanwhile. */
  readonly failsDuringStartup?: true;
  /** What was observed, as a clause. */
  readonly text: string;
  /** Its pods are only slow, and so new that they may be warming up. */
  readonly isCold?: true;
  /** Of its own requests and calls. What its callers report is left out. */
  readonly errors?: readonly ErrorClass[];
  /** One of its pods has been Ready. */
  readonly hasBeenReady?: true;
  /** What became of its pods' requests. `AllFailed` needs them all to be seen, from the first on. Missing: not known. */
  readonly requests?: 'AllFailed' | 'SomeSucceeded';
  /** The previous pods served well while its own had the fault. */
  readonly isSideBySide?: true;
  /** Its rollout stopped all previous pods first, so its own may only suffer from the requests that have piled up. */
  readonly followsGap?: true;
  /** Present if its pods have exited only before they were first Ready, and no request is seen to suffer. */
  readonly startupExits?: {
    /** The latest start and the latest end of the runs that have ended. */
    readonly lastStartMs: UnixMs;
    readonly lastEndMs: UnixMs;
    /** When its first pod became Ready after all. */
    readonly firstReadyMs?: UnixMs;
  };
  /** The last pull that was seen to fail has found no such image. */
  readonly isImageMissing?: true;
  /** How much longer than the previous ones its containers take to become Ready, if that is clear. */
  readonly slowerStartMs?: number;
  /** The longest run of its containers that has ended. A pod's status keeps only the last. */
  readonly longestRunMs?: number;
  /** The containers of the last pod that it replaced, if they had higher limits than its own. */
  readonly previousLimits?: readonly {
    readonly name: string;
    readonly memoryLimitBytes: number;
    readonly cpuLimitCores: number;
  }[];
  /** Other changes that could explain the fault as well, each as a clause. */
  readonly alternatives: readonly string[];
  /** Present if all of them are edits of its own ConfigMaps. */
  readonly editedConfigMaps?: readonly string[];
  /** One of them is a failure or a load, which cannot have been deployed with the release. */
  readonly hasOtherFault?: boolean;
}

/** Nothing is done about a cause that is less likely than this. */
export const SURE = 0.9;
