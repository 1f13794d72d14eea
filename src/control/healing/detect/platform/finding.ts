// SPDX-License-Identifier: Apache-2.0
/**
 * The input (`View`) and the output (`PlatformFinding`) of the platform rules, and helpers for their kubectl
 * commands.
 */

import type { NamespaceFacts } from '../../../../api/cluster-healing-policy.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { ServiceFacts, WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { ObjectName } from '../../../../base/domain/diagnosis/change.ts';
import type { ImpactLevel } from '../../../../base/domain/diagnosis/impact-level.ts';
import type { PlatformReason } from '../../../../base/domain/evidence/platform.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import type { PlatformObject } from '../../../../kubernetes/objects/platform/platform-object.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { EventsOf, Finding } from '../availability/finding.ts';
import type { Withholds } from '../investigate/withheld.ts';

/** A workload, and what is wrong with it. */
export interface ExaminedWorkload {
  readonly workload: WorkloadFacts;
  readonly pods: readonly ObservedPod[];
  readonly ready: number;
  readonly finding?: Finding | undefined;
  /** Since when its requests fail or are slow. */
  readonly symptomMs?: UnixMs | undefined;
}

/** How long a state may last that could be an ordinary step, such as a Pending claim. */
export const SETTLE_MS = 300_000;
/** How long a state may last that its controller reports as progress. */
export const PROGRESS_MS = 3_600_000;

/** All that the rules read. */
export interface View {
  readonly nowMs: UnixMs;
  /** How long a clear failure must last. */
  readonly afterMs: number;
  /** How long a state must last that may be a failure or an ordinary step. */
  readonly settleMs: number;
  /** How long a node must be unhealthy if no workload is down because of it. */
  readonly nodeMs: number;
  readonly objects: readonly PlatformObject[];
  readonly subjects: readonly ExaminedWorkload[];
  readonly namespaces: ReadonlySet<string>;
  readonly state: Pick<ClusterState, 'pod' | 'pods' | 'services' | 'workloads' | 'routes'>;
  readonly eventsOf: EventsOf;
  readonly withholds: Withholds;
  /** Whether the state has all pods and Services of a namespace. */
  readonly sees: (namespace: string) => boolean;
  /** The DNS servers of the namespaces that are not seen. */
  readonly dnsPods?: readonly ObservedPod[] | undefined;
  /** Missing if some namespaces are not known. */
  readonly allNamespaces?: readonly Pick<NamespaceFacts, 'name' | 'labels'>[] | undefined;
  readonly hasIngressClasses?: boolean;
  readonly hasStorageClasses?: boolean;
  /** Only a scan has it: when an object last changed. The operator sees a fault begin instead. */
  readonly changedAtMs?: (object: ObjectName) => UnixMs;
  /** Only the operator has it: when it first had a finding for an object. */
  readonly seenSinceMs?: (object: WorkloadRef) => UnixMs | undefined;
  /** Only the operator has it: whether the workload that last served a Service was deleted. */
  readonly isAbandoned?: (service: ServiceFacts, route: WorkloadRef) => boolean;
}

export interface PlatformVictim {
  readonly workload: WorkloadRef;
  /**
   * The cause accounts for the workload's whole fault, and the evidence does not come from just one other namespace.
   */
  readonly isExplained: boolean;
}

export interface PlatformFinding {
  readonly object: WorkloadRef;
  readonly reason: PlatformReason;
  readonly message: string;
  /** The two parts of a message that ends with an example. */
  readonly parts?: { readonly fact: string; readonly quote: string };
  readonly level: ImpactLevel;
  /** What it means for users. */
  readonly impact: string;
  /** What to do, with the danger of each of the commands. */
  readonly fix: string;
  readonly commands?: readonly string[];
  /** A command that only reads. Missing: the one that describes the object. */
  readonly inspect?: string | undefined;
  readonly doubt?: string | undefined;
  /** When the fault began; `null`: no object records that. */
  readonly sinceMs: UnixMs | null;
  /** `sinceMs` is only the earliest time at which it can have begun. */
  readonly isUndated?: boolean;
  /** How long the fault must last before it is reported. */
  readonly waitMs: number;
  /** It may be intended, so `scan` only lists it under this heading. */
  readonly note?: string | undefined;
  readonly victims?: readonly PlatformVictim[];
  /** The text for the Incidents of its victims. It names nothing of another namespace. */
  readonly forVictims?: string;
  /** The workloads that should serve the object. */
  readonly backends?: readonly WorkloadRef[] | undefined;
  /** The objects that it depends on. A finding for one of them is taken as the cause of this one. */
  readonly needs?: readonly ObjectName[] | undefined;
}

/**
 * Builds a command with quoted arguments: names in a scanned file can be anything, and the command is pasted into a
 * shell.
 */
export const kubectl = (words: readonly string[], namespace = ''): string =>
  ['kubectl', ...words, ...(namespace === '' ? [] : ['-n', namespace])]
    .map((word) => (/^[\w@:./=,-]+$/.test(word) ? word : shellQuoted(word)))
    .join(' ');

/** Names an object for kubectl. A custom kind gets its group, since several operators have a kind such as Cluster. */
export const targetOf = ({ apiVersion, kind, name }: WorkloadRef): string => {
  // Captures the group of `cert-manager.io/v1`. Built-in groups need no mention and do not match: they have no dot, as
  // `apps/v1`, or end in `registration.k8s.io`.
  const [, group] = /^(.*\..*)(?<!registration\.k8s\.io)\//.exec(apiVersion) ?? [];
  return `${kind.toLowerCase()}${group ? `.${group}` : ''}/${name}`;
};

export const describe = (ref: WorkloadRef): string =>
  kubectl(['describe', targetOf(ref)], ref.namespace);

/** Lists a workload as a victim whose whole fault the finding explains. */
export const explained = ({ workload }: ExaminedWorkload): PlatformVictim => ({
  workload: workload.ref,
  isExplained: true,
});

export const namespacesOf = (
  subjects: readonly Pick<ExaminedWorkload, 'workload'>[],
): ReadonlySet<string> => new Set(subjects.map(({ workload }) => workload.ref.namespace));
