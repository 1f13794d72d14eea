// SPDX-License-Identifier: Apache-2.0
/**
 * The services that take part in requests. A sender whose pod is known is identified by its workload, whatever its
 * service name and version, so that baselines survive rollouts and spans, logs and metrics are joined.
 */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { WORKLOAD_KINDS as HEALABLE } from '../../base/domain/cluster/workload-kinds.ts';
import type { Party } from '../../base/domain/diagnosis/fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type IdentityClaim, saidByOf } from '../../base/domain/telemetry/identity-claim.ts';
import type { GraphNode, Said } from '../../base/domain/telemetry/service-graph.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { namespaceTenant, Quota, senderTenant, type Tenant, withReserve } from '../core/quota.ts';

const MAX_SERVICES = withReserve(2_048);
/** Limit on the service names of one workload. */
const MAX_NAMES = 4;
/** The kinds that a name without a kind may mean. */
export const WORKLOAD_KINDS = HEALABLE.map(({ kind }) => kind);

/** State that no telemetry has referred to for this long is removed. */
export const IDLE_MS = 3_600_000;

export type Pods = Pick<PodDirectory, 'podUid' | 'hasHad' | 'podsOf' | 'containersOf' | 'tenantOf'>;

/** There is one object for each service until it expires, so it can be used as a key. */
export interface KnownService extends Party, Said {
  /** The namespace of its workload, or else whoever named it first. */
  readonly tenant: Tenant;
  /** Receives database statements. */
  isDatabase: boolean;
  /** Has sent spans. */
  isTraced: boolean;
  /** Has sent spans of its calls. */
  tracesCalls?: boolean;
  /** The namespaces, besides its own, that it may report on; missing: all. */
  speaksFor?: readonly string[];
  standsFor?: WorkloadRef;
  seenMs: UnixMs;
  /** When its own process last sent telemetry, which a frozen process does not. */
  aliveMs: UnixMs;
  readonly names: Set<string>;
}

export interface SavedService
  extends Pick<KnownService, 'name' | 'workload' | 'isDatabase' | 'isTraced' | 'seenMs'> {
  readonly key: string;
  readonly namespace?: string | undefined;
  readonly saidBy?: string | undefined;
  readonly names: readonly string[];
}

/** Distinguishes the callees of one caller. Two namespaces may have workloads of the same name. */
export const idOf = (service: Party | null | undefined): string | undefined =>
  service?.workload?.uid ?? service?.name;

/** The sender of some telemetry. */
export interface Origin {
  readonly service: KnownService;
  readonly podUid: string | null;
}

const keyOf = ({ kind, namespace, name, system, saidBy }: GraphNode): string =>
  [kind, namespace, name, system, saidBy].join('\0');

const withSender = (node: GraphNode, by: string | undefined): GraphNode =>
  by === undefined ? node : { ...node, saidBy: by };

/** Whether what a service says counts as evidence in a namespace. */
export const mayImplicate = ({ workload, speaksFor }: KnownService, namespace: string): boolean =>
  speaksFor === undefined || workload?.namespace === namespace || speaksFor.includes(namespace);

/** The service name in the key of a node. */
const nameIn = (key: string): string => key.split('\0')[2] ?? '';

/** The namespace that a sender names, or the only one that it is authorized for; empty: unknown. */
const homeOf = ({ namespace, speaksFor }: IdentityClaim): string =>
  namespace ?? (speaksFor?.length === 1 ? speaksFor[0] : undefined) ?? '';

export class Services {
  readonly #pods: Pods;
  readonly quota = new Quota(MAX_SERVICES);
  readonly #all = new Map<string, KnownService>();
  /** Workloads by the service names that their pods reported. */
  readonly #named = new Map<string, Set<KnownService>>();
  /** A sender keeps its claim from batch to batch, and keys are slow to build. */
  readonly #keys = new WeakMap<IdentityClaim, string>();
  readonly #keyOfService = new WeakMap<KnownService, string>();
  /** How often the quota was used up. */
  overflows = 0;

  constructor(pods: Pods) {
    this.#pods = pods;
  }

  all(): Iterable<KnownService> {
    return this.#all.values();
  }

  ofWorkload({ uid }: WorkloadRef): KnownService | undefined {
    return this.#all.get(uid);
  }

  /** Finds or creates the service of a workload. @returns `null`: the quota is used up */
  openWorkload(workload: WorkloadRef, nowMs: UnixMs): KnownService | null {
    const { namespace, name } = workload;
    return this.#find(
      { kind: 'workload', namespace, name, system: '' },
      workload,
      () => namespaceTenant(namespace),
      nowMs,
    );
  }

  /** Finds or creates a sender's service. @returns `null`: the claim names none, or the quota is used up */
  ofClaim(claim: IdentityClaim, nowMs: UnixMs, podUid = this.#pods.podUid(claim)): Origin | null {
    const workload = this.#workloadOf(podUid);
    const { serviceName: name = '', serviceNamespace: namespace = '' } = claim;
    if (workload === null && name === '') return null;
    const node = { kind: 'service', namespace, name, system: '' } as const;
    const key = this.#keys.getOrInsertComputed(claim, () => keyOf(node));
    // A pod's last spans arrive after its deletion. A service name alone may match another team's service, and a pod
    // that this cluster never had belongs to a service of the same name in another cluster.
    const isForeign = podUid === null && claim.podName !== undefined && !this.#pods.hasHad(claim);
    const runBy =
      workload ?? (isForeign ? null : this.#workloadReporting(name, homeOf(claim), key));
    const said = runBy === null ? withSender(node, saidByOf(claim)) : node;
    const service = this.#find(said, runBy, () => this.#pods.tenantOf(claim), nowMs);
    if (service === null) return null;
    // It stays restricted, since Prometheus reports on the same service for all namespaces.
    if (claim.speaksFor || claim.isUnattributed) service.speaksFor = claim.speaksFor ?? [];
    if (workload !== null && name !== '' && service.names.size < MAX_NAMES)
      this.#name(service, key);
    return { service, podUid };
  }

  /** The workload to which {@link ofClaim} joins a claim that has no pod. */
  workloadByName(claim: IdentityClaim): WorkloadRef | null {
    const { serviceName: name = '', serviceNamespace: namespace = '' } = claim;
    const key = keyOf({ kind: 'service', namespace, name, system: '' });
    return this.#workloadReporting(name, homeOf(claim), key);
  }

  /**
   * Finds or creates the service that a caller refers to. `null`: the quota is used up.
   * @param runBy the workload behind the called address
   */
  ofNode(
    node: GraphNode,
    caller: KnownService,
    nowMs: UnixMs,
    runBy: WorkloadRef | null = null,
  ): KnownService | null {
    if (node.kind === 'overflow') return null;
    const workload = runBy ?? this.#workloadNamed(node) ?? this.#workloadCalled(node, caller);
    const service =
      workload && !mayImplicate(caller, workload.namespace)
        ? this.#standInFor(workload, caller, nowMs)
        : this.#find(
            workload ? node : this.#seenBy(caller, node),
            workload,
            () => caller.tenant,
            nowMs,
          );
    if (service !== null && node.kind === 'database') service.isDatabase = true;
    return service;
  }

  save(service: KnownService): SavedService {
    const { name, workload, namespace, saidBy, isDatabase, isTraced, seenMs } = service;
    const [key, names] = [this.#keyOfService.get(service) ?? '', [...service.names]];
    return { key, name, workload, namespace, saidBy, isDatabase, isTraced, seenMs, names };
  }

  /**
   * Finds or creates a service from saved state. @returns `null`: the quota is used up
   * @param caller the service with which it was saved
   */
  restore(
    { key, names, namespace, saidBy, ...saved }: SavedService,
    caller: SavedService,
  ): KnownService | null {
    const home = (saved.workload ?? caller.workload)?.namespace;
    const service = this.#all.get(key) ?? {
      ...saved,
      tenant:
        home === undefined && saidBy !== undefined
          ? senderTenant(saidBy)
          : namespaceTenant(home ?? ''),
      aliveMs: 0,
      names: new Set<string>(),
      ...(namespace !== undefined && { namespace }),
      ...(saidBy !== undefined && { saidBy }),
    };
    if (!this.#all.has(key)) {
      if (!this.quota.take(service.tenant)) return null;
      this.#add(key, service);
    }
    service.isDatabase ||= saved.isDatabase;
    service.isTraced ||= saved.isTraced;
    for (const name of names) if (service.names.size < MAX_NAMES) this.#name(service, name);
    return service;
  }

  expire(nowMs: UnixMs): void {
    for (const [key, service] of this.#all) {
      if (nowMs - service.seenMs < IDLE_MS) continue;
      this.#all.delete(key);
      this.quota.giveBack(service.tenant);
      for (const name of service.names) {
        const named = this.#named.get(nameIn(name));
        named?.delete(service);
        if (named?.size === 0) this.#named.delete(nameIn(name));
      }
    }
  }

  #add(key: string, service: KnownService): void {
    this.#all.set(key, service);
    this.#keyOfService.set(service, key);
  }

  #name(service: KnownService, key: string): void {
    if (service.names.has(key)) return;
    service.names.add(key);
    this.#named.getOrInsert(nameIn(key), new Set()).add(service);
  }

  #workloadOf(podUid: string | null): WorkloadRef | null {
    return podUid === null ? null : (this.#pods.containersOf(podUid)[0]?.ref.workload ?? null);
  }

  #workloadNamed({ kind, namespace, name }: GraphNode): WorkloadRef | null {
    if (kind !== 'workload') return null;
    const pods = WORKLOAD_KINDS.flatMap((kind) => this.#pods.podsOf({ namespace, kind, name }));
    return this.#workloadOf(pods[0] ?? null);
  }

  /** The only workload whose pods report this service name. @param key of the service, with its `service.namespace` */
  #workloadReporting(name: string, namespace?: string, key?: string): WorkloadRef | null {
    const [only, other] = [...(this.#named.get(name) ?? [])].filter(
      ({ workload, names }) =>
        (namespace === undefined || workload?.namespace === namespace) &&
        (key === undefined || names.has(key)),
    );
    return other === undefined ? (only?.workload ?? null) : null;
  }

  /** Any pod can take a service name, so a name alone leads only into the namespaces of the caller. */
  #workloadCalled({ kind, name }: GraphNode, caller: KnownService): WorkloadRef | null {
    if (kind !== 'service') return null;
    const found =
      this.#workloadReporting(name, caller.workload?.namespace) ?? this.#workloadReporting(name);
    return found && mayImplicate(caller, found.namespace) ? found : null;
  }

  /** A callee without a workload. Callers share it only with those who may report on it. */
  #seenBy(caller: KnownService, node: GraphNode): GraphNode {
    const { kind, namespace, name, system } = node;
    const sender = kind === 'service' ? this.#all.get(keyOf(node)) : undefined;
    // Anybody can send under a name, so the sender must be of the caller's tenant, or speak for it.
    const home = caller.tenant.name;
    if (sender && (sender.tenant.name === home || mayImplicate(sender, home))) return node;
    if (kind !== 'service' && namespace !== '')
      return mayImplicate(caller, namespace) ? node : withSender(node, caller.tenant.name);
    // Every team has a database that is called `postgres`, and its own account with an outside API.
    const own = { kind, namespace: caller.workload?.namespace ?? '', name, system };
    return caller.workload ? own : withSender(own, caller.saidBy);
  }

  #standInFor(workload: WorkloadRef, caller: KnownService, nowMs: UnixMs): KnownService | null {
    const [{ name, uid }, namespace] = [workload, caller.tenant.name];
    // As a database, it is a party of its callers' namespace.
    const node = { kind: 'database', namespace, name, system: uid } as const;
    const service = this.#find(node, null, () => caller.tenant, nowMs);
    if (service !== null) service.standsFor = workload;
    return service;
  }

  #find(
    node: GraphNode,
    workload: WorkloadRef | null,
    namedBy: () => Tenant,
    nowMs: UnixMs,
  ): KnownService | null {
    const key = workload?.uid ?? keyOf(node);
    const known = this.#all.get(key);
    if (known !== undefined) {
      known.seenMs = nowMs;
      return known;
    }
    const tenant = workload === null ? namedBy() : namespaceTenant(workload.namespace);
    if (!this.quota.take(tenant)) {
      this.overflows += 1;
      return null;
    }
    const service = {
      name: workload?.name ?? (node.name || 'an external address'),
      workload,
      tenant,
      ...(workload === null &&
        node.kind === 'database' &&
        node.namespace !== '' && { namespace: node.namespace }),
      isDatabase: false,
      isTraced: false,
      tracesCalls: false,
      seenMs: nowMs,
      aliveMs: 0,
      names: new Set<string>(),
      ...(workload === null && node.saidBy !== undefined && { saidBy: node.saidBy }),
    };
    this.#add(key, service);
    return service;
  }
}
