// SPDX-License-Identifier: Apache-2.0
/**
 * Who takes part in requests. Where the API server knows a sender's pod that is its workload, whatever its
 * services and versions are called: a baseline outlives a rollout, and spans, logs and metrics meet.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import type { Party } from '../../base/domain/disturbance.ts';
import type { WorkloadRef } from '../../base/domain/entity.ts';
import { type IdentityClaim, saidByOf } from '../../base/domain/identity-claim.ts';
import type { GraphNode, Said } from '../../base/domain/service-graph.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { Quota } from '../core/sender-quota.ts';

const MAX_PARTIES = 2_048;
/** Names of services by which one workload is found. */
const MAX_NAMES = 4;
/** The kinds that a name without a kind may mean. */
export const WORKLOAD_KINDS = ['Deployment', 'StatefulSet', 'DaemonSet', 'Rollout'];

/** What nobody has spoken of for so long is forgotten. */
export const IDLE_MS = 3_600_000;

/** What the API server says of pods. */
export type Pods = Pick<PodDirectory, 'podUid' | 'hasHad' | 'podsOf' | 'containersOf'>;

/** One object for each party, as long as it is known. */
export interface KnownParty extends Party, Said {
  /** Somebody sends it statements. */
  isDatabase: boolean;
  /** It has sent spans. */
  isTraced: boolean;
  seenMs: UnixMs;
  /** When its own process last sent something; a frozen one does not. */
  aliveMs: UnixMs;
  readonly names: Set<string>;
}

/** A party as plain data. */
export interface SavedParty
  extends Pick<KnownParty, 'name' | 'workload' | 'isDatabase' | 'isTraced' | 'seenMs'> {
  readonly key: string;
  readonly namespace?: string | undefined;
  readonly saidBy?: string | undefined;
  readonly names: readonly string[];
}

/** Tells the callees of one caller apart. Two namespaces may have a workload of the same name. */
export const idOf = (party: Party | null | undefined): string | undefined =>
  party?.workload?.uid ?? party?.name;

/** Who sent something. */
export interface Origin {
  readonly party: KnownParty;
  readonly podUid: string | null;
}

const keyOf = ({ kind, namespace, name, system, saidBy }: GraphNode): string =>
  [kind, namespace, name, system, saidBy].join('\0');

/** A sender that may speak for some namespaces only casts no suspicion on workloads of others. */
const mayName = ({ saidBy }: Said, { namespace }: WorkloadRef): boolean =>
  saidBy === undefined || saidBy.split(',').includes(namespace);

/** The namespace that a sender names, or the only one that it may speak for; empty: nobody knows. */
const homeOf = ({ namespace, speaksFor }: IdentityClaim): string =>
  namespace ?? (speaksFor?.length === 1 ? speaksFor[0] : undefined) ?? '';

/** Holds the parties; bounded. */
export class Parties {
  readonly #pods: Pods;
  readonly #room = new Quota(MAX_PARTIES);
  readonly #all = new Map<string, KnownParty>();
  /** Workloads by the services that spoke from their pods. */
  readonly #named = new Map<string, Set<KnownParty>>();
  /** A sender keeps its claim from batch to batch, and a key is slow to make. */
  readonly #keys = new WeakMap<IdentityClaim, string>();
  readonly #keyOfParty = new WeakMap<KnownParty, string>();
  /** Times that one found no room. */
  overflows = 0;

  constructor(pods: Pods) {
    this.#pods = pods;
  }

  /** All that are known. */
  all(): Iterable<KnownParty> {
    return this.#all.values();
  }

  /** Finds a workload that has taken part. */
  ofWorkload({ uid }: WorkloadRef): KnownParty | undefined {
    return this.#all.get(uid);
  }

  /** Finds or makes a workload that the API server has. @returns `null`: there is no room */
  openWorkload(workload: WorkloadRef, nowMs: UnixMs): KnownParty | null {
    const { namespace, name } = workload;
    return this.#find({ kind: 'workload', namespace, name, system: '' }, workload, nowMs);
  }

  /** Finds or makes a sender. @returns `null`: it names nothing, or there is no room */
  ofClaim(claim: IdentityClaim, nowMs: UnixMs, podUid = this.#pods.podUid(claim)): Origin | null {
    const workload = this.#workloadOf(podUid);
    const saidBy = saidByOf(claim);
    const said = saidBy === undefined ? {} : { saidBy };
    const { serviceName: name = '', serviceNamespace: namespace = '' } = claim;
    const node = { kind: 'service', namespace, name, system: '', ...said } as const;
    if (workload === null && name === '') return null;
    // The last spans of a pod come when it is gone. The name of a service alone may be that of another team's.
    // A pod that this cluster never had is that of a namesake in another.
    const isForeign = podUid === null && claim.podName !== undefined && !this.#pods.hasHad(claim);
    const runBy = workload ?? (isForeign ? null : this.#speakerOf(node, homeOf(claim)));
    const party = this.#find(node, runBy, nowMs);
    if (party === null) return null;
    if (workload !== null && name !== '' && party.names.size < MAX_NAMES) {
      const key = this.#keys.get(claim) ?? keyOf(node);
      this.#keys.set(claim, key);
      this.#name(party, key);
    }
    return { party, podUid };
  }

  /**
   * Finds or makes whom a caller means.
   * @param runBy the workload behind the address that it calls
   * @returns `null`: there is no room
   */
  ofNode(
    node: GraphNode,
    caller: KnownParty,
    nowMs: UnixMs,
    runBy: WorkloadRef | null = null,
  ): KnownParty | null {
    if (node.kind === 'overflow') return null;
    const home = caller.workload?.namespace;
    const found =
      runBy ?? this.#workloadNamed(node) ?? this.#speakerOf(node, home) ?? this.#speakerOf(node);
    const workload = found !== null && mayName(caller, found) ? found : null;
    // Every team has a database that is called `postgres`.
    const namespace = node.kind === 'database' ? (home ?? '') : node.namespace;
    const { saidBy } = caller;
    const party = this.#find(
      { ...node, namespace, ...(saidBy !== undefined && { saidBy }) },
      workload,
      nowMs,
    );
    if (party !== null && node.kind === 'database') party.isDatabase = true;
    return party;
  }

  save(party: KnownParty): SavedParty {
    const { name, workload, namespace, saidBy, isDatabase, isTraced, seenMs } = party;
    const [key, names] = [this.#keyOfParty.get(party) ?? '', [...party.names]];
    return { key, name, workload, namespace, saidBy, isDatabase, isTraced, seenMs, names };
  }

  /** Finds or makes a party that another process knew. @returns `null`: there is no room */
  restore({ key, names, namespace, saidBy, ...saved }: SavedParty): KnownParty | null {
    const party = this.#all.get(key) ?? {
      ...saved,
      aliveMs: 0,
      names: new Set<string>(),
      ...(namespace !== undefined && { namespace }),
      ...(saidBy !== undefined && { saidBy }),
    };
    if (!this.#all.has(key)) {
      if (!this.#room.has(party)) return null;
      this.#room.take(party);
      this.#add(key, party);
    }
    party.isDatabase ||= saved.isDatabase;
    party.isTraced ||= saved.isTraced;
    for (const name of names) if (party.names.size < MAX_NAMES) this.#name(party, name);
    return party;
  }

  /** Forgets the idle ones. */
  expire(nowMs: UnixMs): void {
    for (const [key, party] of this.#all) {
      if (nowMs - party.seenMs < IDLE_MS) continue;
      this.#all.delete(key);
      this.#room.giveBack(party);
      for (const name of party.names) {
        const named = this.#named.get(name);
        named?.delete(party);
        if (named?.size === 0) this.#named.delete(name);
      }
    }
  }

  #add(key: string, party: KnownParty): void {
    this.#all.set(key, party);
    this.#keyOfParty.set(party, key);
  }

  #name(party: KnownParty, name: string): void {
    party.names.add(name);
    this.#named.set(name, (this.#named.get(name) ?? new Set()).add(party));
  }

  #workloadOf(podUid: string | null): WorkloadRef | null {
    return podUid === null ? null : (this.#pods.containersOf(podUid)[0]?.ref.workload ?? null);
  }

  #workloadNamed({ kind, namespace, name }: GraphNode): WorkloadRef | null {
    if (kind !== 'workload') return null;
    const pods = WORKLOAD_KINDS.flatMap((kind) => this.#pods.podsOf({ namespace, kind, name }));
    return this.#workloadOf(pods[0] ?? null);
  }

  /** The only workload that a service speaks from. */
  #speakerOf(node: GraphNode, namespace?: string): WorkloadRef | null {
    const [only, other] = [...(this.#named.get(keyOf(node)) ?? [])].filter(
      ({ workload }) => namespace === undefined || workload?.namespace === namespace,
    );
    return other === undefined ? (only?.workload ?? null) : null;
  }

  #find(node: GraphNode, workload: WorkloadRef | null, nowMs: UnixMs): KnownParty | null {
    const key = workload?.uid ?? keyOf(node);
    const known = this.#all.get(key);
    if (known !== undefined) {
      known.seenMs = nowMs;
      return known;
    }
    if (!this.#room.has(node)) {
      this.overflows += 1;
      return null;
    }
    this.#room.take(node);
    const party = {
      name: workload?.name ?? (node.name || 'an external address'),
      workload,
      ...(workload === null &&
        node.kind === 'database' &&
        node.namespace !== '' && { namespace: node.namespace }),
      isDatabase: false,
      isTraced: false,
      seenMs: nowMs,
      aliveMs: 0,
      names: new Set<string>(),
      ...(node.saidBy !== undefined && { saidBy: node.saidBy }),
    };
    this.#add(key, party);
    return party;
  }
}
