// SPDX-License-Identifier: Apache-2.0
/**
 * What the operator asks of a database with one primary and its replicas. As for etcd, an adapter speaks only to the
 * addresses of the group's pods: never to one that a member or a record advertises. It never rejects, and never sends a
 * change twice. It refuses a handover or fence if something else is at stake than its last `observe` reported.
 */
import type { QuorumTarget } from '../../../api/quorum.ts';
import type { ManualStep } from '../../../api/replication.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import type { ChangeOutcome } from '../../../base/domain/evidence/quorum.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Verdict } from '../../../theory/quorum/classify.ts';
import type { MemberCondition, ReplicationProbe } from '../../../theory/replication/probe.ts';

/** One pod of a group. */
export interface MemberPod {
  readonly name: string;
  /** Its IP address; `null`: it is not running. */
  readonly host: string | null;
  /** The name that its certificates must hold, where there is TLS. */
  readonly serverName: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The names of the containers that keep running, including those that were injected. */
  readonly containers: readonly string[];
}

/** A group as Kubernetes has it now. */
export interface ReplicatedGroup {
  readonly namespace: string;
  /** Of its StatefulSet. */
  readonly name: string;
  readonly target: QuorumTarget;
  /** The pod template as the API server has it, for ports, arguments and variables. Up to a minute old. */
  readonly template: unknown;
  readonly pods: readonly MemberPod[];
  readonly nowMs: UnixMs;
  /** The policy asks for `disconnect`, so a login that may not is among the risks. */
  readonly disconnectsClients?: boolean | undefined;
  /**
   * Reads an object of the namespace live. A known `null`: it does not exist; a known `undefined`: the operator has
   * no permission. Each read counts against a request budget that all namespaces share.
   */
  read(resource: 'configmaps' | 'endpoints' | 'services', name: string): Promise<Fact<unknown>>;
}

/** What a user is to be given commands for. */
export interface Diagnosis {
  readonly verdict: Verdict;
  readonly probe: ReplicationProbe;
  readonly conditions: ReadonlyMap<string, MemberCondition>;
}

/** A change of one member. The adapter reads the member just before, and refuses if it is no longer what the name asks for. */
export type MemberCall = (
  group: ReplicatedGroup,
  member: string,
  signal: AbortSignal,
) => Promise<ChangeOutcome>;

/** The client for one group. Every call ends when its signal aborts. */
export interface ReplicationAdapter {
  /** Writes nothing. Members that have not answered when the signal aborts are `silent`. */
  observe(group: ReplicatedGroup, signal: AbortSignal): Promise<ReplicationProbe>;
  /** Refuses unless `from` is still the primary in `term`. `ok` means only that the handover has begun. */
  moveLeader(
    group: ReplicatedGroup,
    move: { readonly from: string; readonly to: string; readonly term: bigint },
    signal: AbortSignal,
  ): Promise<ChangeOutcome>;
  /** Has a replica that is not replicating apply its settings again. */
  readonly reload?: MemberCall;
  /** Restarts the server of such a replica inside its pod. */
  readonly restart?: MemberCall;
  /** Makes a primary refuse writes. The member itself then holds all that `unfence` needs, so no record can be lost. */
  readonly fence?: MemberCall;
  /** Ends the connections of a replaced primary's clients, after announcing its successor where that is safe. May be repeated. */
  readonly disconnect?: MemberCall;
  /** Restores what `fence` changed, in the member's files too. `ok` also if there is nothing to restore. */
  readonly unfence?: MemberCall;
  /**
   * Lists the remedies that Homeostat never runs, the most harmless first; for `Healthy`, how to hand over. Pure, and
   * free of positions and times. Users paste the commands into a shell.
   */
  advise(group: ReplicatedGroup, diagnosis: Diagnosis): readonly ManualStep[];
  /** Ends its connections. */
  close(): void;
}
