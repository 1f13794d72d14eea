// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the limits that the workload of an Incident has run into: memory, CPU, replicas, a volume or a probe's timing.
 * pass.ts calls `find` for each Incident that has a fault. This class reads the cluster, and the files beside it decide.
 * The result has three parts:
 *
 * - `reached`: each limit with the edit that raises it, which the Incident shows as advice.
 * - `shortage`: a lack of memory or CPU that is evident, for which the planner may raise the limit.
 * - `suspected`: a lack that is only possible, and is enough for a trial.
 */

import type { Incident } from '../../../../api/incident.ts';
import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { collectionOf, isHealable } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isRootOf, isSure, visibleIn } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  type Evidence,
  isRefusedToCallers,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import type { CpuReading } from '../../../../base/domain/telemetry/telemetry.ts';
import { workloadFacts } from '../../../../kubernetes/objects/pod-facts.ts';
import { isKedasOwn, SCALERS } from '../../../../kubernetes/objects/replica-owner.ts';
import { type Place, readIfPermitted, readList, readObject } from '../../../gather/reads.ts';
import type { HealingPorts } from '../../ports.ts';
import { errorsIn } from '../changes/fault.ts';
import { isFinding } from '../faults/cases.ts';
import type { IncidentCase } from '../model.ts';
import { limitAdvice } from './advice.ts';
import { autoscalerLimit, autoscalerOf } from './autoscaler.ts';
import { containerLimit, rolloutWarning, templateOf } from './edit.ts';
import { probeEdit } from './probe.ts';
import {
  cpuShortage,
  isCpuDue,
  type Limits,
  memoryShortage,
  type Shortage,
  unexplainedKills,
  workerShortage,
} from './shortage.ts';
import { CORE, dependencies, reads } from './target.ts';
import { volumeLimit } from './volume.ts';

/** How long the reached limits of an Incident are cached. */
const REREAD_MS = 60_000;
/** The longest usual interval of metrics-server. */
const SAMPLE_MS = 60_000;
/** The kubelet limits how often it repeats an Event. */
const EVENT_SLACK_MS = 300_000;

const SLOWNESS_FAULT_KINDS = ['Slow', 'Cpu', 'Network', 'Upstream'];

const isProbeOutage = ({ outage }: Evidence): boolean =>
  outage?.reason === 'NotReady' || outage?.reason === 'KilledByProbe';

/** Too little CPU makes requests and probes late, but does not make them fail at once. */
const isDelay = (each: Evidence): boolean =>
  each.detector === 'Latency' ||
  isProbeOutage(each) ||
  (isReportedByCallers(each) && !isRefusedToCallers(each));

/** Returns the name of the claim on which a container of the workload has logged that no space is left. */
const fullClaimOf = ({ status }: Incident, { kind, name }: WorkloadRef): string | undefined =>
  status?.investigation?.fullClaims.find(({ workload }) => workload === `${kind}/${name}`)?.name;

/** What the search for reached limits starts from. */
interface Signs {
  /** The workload's own symptoms. */
  readonly symptoms: readonly Evidence[];
  /** The kind of the cause, if that is sure. */
  readonly kind: string | undefined;
  readonly shortage: Shortage | undefined;
  /** The name of a claim on which the workload has logged that no space is left. */
  readonly fullClaim: string | undefined;
}

interface CachedLimits {
  readonly reached: readonly ReachedLimit[];
  /** Stands for the `Signs`. The objects are read again when it changes, or at `untilMs`. */
  readonly key: string;
  readonly untilMs: number;
}

/**
 * Where the kernel should not kill single workers, lost connections are unlikely to mean a lack of memory. It is then
 * not suspected until this long after the onset, so that a restart is proposed first.
 */
const RESTART_DUE_MS = 90_000;

export class LimitFinder {
  readonly #ports: HealingPorts;
  readonly #singleProcessOomKill: boolean;
  /** By the uid of the Incident. */
  readonly #cache = new Map<string, CachedLimits>();

  constructor(ports: HealingPorts, singleProcessOomKill = true) {
    this.#ports = ports;
    this.#singleProcessOomKill = singleProcessOomKill;
  }

  /** Forgets the cached limits of the Incidents that are resolved or deleted. */
  retain(incidents: readonly Incident[]): void {
    if (this.#cache.size === 0) return;
    const open = new Set(
      incidents.flatMap(({ metadata, status }) =>
        status?.state === 'Resolved' ? [] : metadata.uid,
      ),
    );
    for (const uid of this.#cache.keys()) if (!open.has(uid)) this.#cache.delete(uid);
  }

  /** Describes a lack of CPU that metrics.k8s.io shows. The analysis misses it unless the workload exports CPU metrics. */
  throttlingOf(workload: WorkloadRef, sinceMs: number): string | undefined {
    return this.#cpuShortage(workload, sinceMs, [])?.observed;
  }

  /** Returns the limits of an Incident's workload. Of the three suspicions, only the first that applies is returned. */
  async find(incident: Incident, incidentCase: IncidentCase): Promise<Limits> {
    return {
      ...(await this.#observed(incident, incidentCase)),
      suspected:
        this.#suspectedByKills(incident, incidentCase) ??
        this.#suspectedByLostConnections(incident, incidentCase) ??
        this.#suspectedByCpuBursts(incident, incidentCase),
    };
  }

  /**
   * Suspects memory if a container is killed without a reason, unless another workload is known to be the cause. It
   * needs the outage `Crashing`, because a kill that an Event blames on a probe would be `KilledByProbe`.
   */
  #suspectedByKills({ spec }: Incident, { symptoms, disturbance }: IncidentCase) {
    const { uid } = spec.subject.workload;
    if (disturbance && isSure(disturbance) && !isRootOf(disturbance, uid)) return undefined;
    const crash = symptoms.find(
      (each) => subjectKey(each) === uid && each.outage?.reason === 'Crashing',
    );
    return crash && unexplainedKills(this.#ports.state.podsOf(uid), beganAtMs(crash));
  }

  /** Suspects CPU if the cause is slow, which perhaps only its callers report, and uses much of its CPU limit. */
  #suspectedByCpuBursts({ metadata }: Incident, { disturbance, symptoms }: IncidentCase) {
    if (disturbance === null || !symptoms.some(isDelay)) return undefined;
    const [{ kind, party, podUid }] = disturbance.suspects;
    if (!SLOWNESS_FAULT_KINDS.includes(kind) || party.workload?.namespace !== metadata.namespace)
      return undefined;
    const { state, clock } = this.#ports;
    const pods = state.podsOf(party.workload.uid);
    // The suspect has a `podUid` if only that pod is slow. Its peers do well with the same limit, so the limit is not
    // why.
    if (podUid && pods.length > 1) return undefined;
    const times = { sinceMs: disturbance.onsetMs, nowMs: clock.wallMs() };
    const isSuspicion = true;
    return cpuShortage(pods, this.#polledCpu(party.workload.uid), times, isSuspicion);
  }

  /** Suspects memory if a server accepts connections and then drops them, as it does when a worker process is killed. */
  #suspectedByLostConnections(
    { metadata: { namespace } }: Incident,
    { disturbance }: IncidentCase,
  ) {
    if (disturbance === null) return undefined;
    const { state, metrics, clock } = this.#ports;
    const { onsetMs } = disturbance;
    const [{ kind, party }] = disturbance.suspects;
    // `Silent` means that the workload does not answer its callers.
    if (kind !== 'Silent' || party.workload?.namespace !== namespace) return undefined;
    const errors = errorsIn(visibleIn(namespace, disturbance));
    // `Unreachable` means that connections are not even accepted, so more than one worker is gone.
    if (!errors.includes('ConnectionLost') || errors.includes('Unreachable')) return undefined;

    const range = { fromMs: onsetMs - SAMPLE_MS, toMs: Infinity };
    const peakBytes = (podUid: string, container: string): number =>
      Math.max(0, ...metrics.series(podUid, container, range).map(({ bytes }) => bytes));
    const shortage = workerShortage(state.podsOf(party.workload.uid), onsetMs, peakBytes);
    // Only some nodes kill a single worker. With cgroup v2, the kernel kills all processes of a container unless the
    // kubelet sets singleProcessOOMKill. Without such nodes, the suspicion comes late and is marked as unlikely.
    if (shortage === undefined || this.#singleProcessOomKill) return shortage;
    return clock.wallMs() - onsetMs < RESTART_DUE_MS
      ? undefined
      : { ...shortage, isUnlikely: true };
  }

  /**
   * Returns what is evident: `reached`, which it caches, `shortage` and `awaitsCpu`. It finds nothing for a workload
   * without symptoms of its own, for a concurrency finding such as a deadlock, or for a victim.
   */
  async #observed(incident: Incident, incidentCase: IncidentCase): Promise<Limits> {
    const { metadata, spec } = incident;
    const { disturbance } = incidentCase;
    const ref = { ...spec.subject.workload, namespace: metadata.namespace };
    const symptoms = incidentCase.symptoms.filter((each) => subjectKey(each) === ref.uid);
    const fullClaim = fullClaimOf(incident, ref);
    if ((symptoms.length === 0 && !fullClaim) || isFinding(incidentCase)) return { reached: [] };
    const sureCause = disturbance && isSure(disturbance) ? disturbance : undefined;
    // A victim reaches its limits too, but raising them would only put more load on the cause.
    if (sureCause && !isRootOf(sureCause, ref.uid)) return { reached: [] };

    const causeKind = sureCause?.suspects[0].kind;
    const blamesLoad = causeKind === 'Cpu' || causeKind === 'Surge';
    const shortage = await this.#shortage(ref, symptoms, blamesLoad);
    const awaitsCpu = shortage === undefined && this.#awaitsCpu(ref, symptoms);

    // Working out the edits takes reads from the API server, so the result is cached.
    const reasons = symptoms.map(({ detector, outage }) => outage?.reason ?? detector);
    const key = [causeKind, shortage?.container, shortage?.limit, reasons, fullClaim].join();
    const nowMs = this.#ports.clock.monoMs();
    const cached = this.#cache.get(metadata.uid);
    if (cached?.key === key && nowMs < cached.untilMs)
      return { reached: cached.reached, shortage, awaitsCpu };

    const signs = { symptoms, kind: causeKind, shortage, fullClaim };
    const limits = await Promise.all([
      // If a release or a setting is the cause, the fix is to undo it, and not to give it more replicas.
      isCausedByChange(causeKind) ? undefined : this.#replicaLimit(ref, symptoms),
      this.#volumeLimit(ref, signs),
      this.#containerLimit(ref, signs),
    ]);
    const reached = limits.filter((each) => each !== undefined);
    this.#cache.set(metadata.uid, { reached, key, untilMs: nowMs + REREAD_MS });
    return { reached, shortage, awaitsCpu };
  }

  /** Returns whether the workload is slow, and the CPU reading that could explain it is still to come. */
  #awaitsCpu({ uid }: WorkloadRef, symptoms: readonly Evidence[]): boolean {
    const latency = symptoms.find(({ detector }) => detector === 'Latency');
    return (
      latency !== undefined &&
      isCpuDue(this.#polledCpu(uid), beganAtMs(latency), this.#ports.clock.wallMs())
    );
  }

  /**
   * Returns the advice for a container: a higher limit if there is a shortage, or else more time for a probe. A
   * shortage also makes probes fail, so it goes first. If a release or a setting has caused the shortage, there is no
   * advice.
   */
  #containerLimit(ref: WorkloadRef, { symptoms, kind: causeKind, shortage }: Signs) {
    if (!isHealable(ref.kind)) return undefined;
    if (shortage === undefined) return this.#probeLimit(ref, symptoms);
    return isCausedByChange(causeKind) ? undefined : this.#resourceLimit(ref, shortage);
  }

  /**
   * Finds an evident lack of memory or, failing that, of CPU. CPU is examined only if something is slow, or with
   * `blamesLoad`, which means that the diagnosis names CPU or a surge of requests.
   */
  async #shortage(ref: WorkloadRef, symptoms: readonly Evidence[], blamesLoad: boolean) {
    const { state, analysis, clock } = this.#ports;
    const pods = state.podsOf(ref.uid);
    const sinceMs = Math.min(...symptoms.map(beganAtMs));
    const lackOfMemory = memoryShortage(pods, sinceMs);
    if (lackOfMemory) return lackOfMemory;

    const podUids = pods
      .filter(({ facts }) => facts.containers.some(({ cpuLimitCores }) => cpuLimitCores))
      .map(({ facts }) => facts.uid);
    const mayLackCpu = blamesLoad || symptoms.some(isDelay);
    if (podUids.length === 0 || !mayLackCpu) return undefined;
    const answer = await analysis
      .query({ kind: 'cpu', podUids, nowMs: clock.wallMs() })
      .catch(() => null);
    return this.#cpuShortage(ref, sinceMs, answer?.readings ?? []);
  }

  #cpuShortage({ uid }: WorkloadRef, sinceMs: number, telemetryReadings: readonly CpuReading[]) {
    const { state, clock } = this.#ports;
    const readings = [...telemetryReadings, ...this.#polledCpu(uid)];
    return cpuShortage(state.podsOf(uid), readings, { sinceMs, nowMs: clock.wallMs() });
  }

  /** Returns the readings from metrics.k8s.io for the containers that have a CPU limit. */
  #polledCpu(workloadUid: string): readonly CpuReading[] {
    const { state, metrics } = this.#ports;
    return state
      .podsOf(workloadUid)
      .flatMap(({ facts }) =>
        facts.containers
          .filter(({ cpuLimitCores }) => cpuLimitCores)
          .flatMap(({ name }) => metrics.cpu(facts.uid, name) ?? []),
      );
  }

  /** Reads the objects that bound a higher memory or CPU limit, and words the edit that raises it. */
  async #resourceLimit(ref: WorkloadRef, { resource, container, pod: target, observed }: Shortage) {
    const { state, clock } = this.#ports;
    const { namespace, name } = target;
    const params = { resource };
    // A place with a name is one object, and any other is a list.
    const [rawTarget, read, optionalReads] = await Promise.all([
      this.#get({ ...CORE, resource: 'pods', namespace, name }),
      this.#readEach(reads({ ref }), (ports, place) =>
        (place.name ? readObject : readList)(ports, place),
      ),
      this.#readEach(dependencies({ target, params }), readIfPermitted),
    ]);
    const workload = workloadFacts(read['workload'], ref);
    if (workload === null || rawTarget === null) return undefined;
    const peers = state.podsOf(ref.uid).map(({ facts }) => facts);
    const facts = {
      workload,
      target,
      rawTarget,
      peers,
      container,
      params,
      read,
      dependencies: optionalReads,
    };
    return limitAdvice(facts, observed, clock.wallMs());
  }

  /** Reads objects by name. One that cannot be read is `undefined` in the result. */
  async #readEach(places: Readonly<Record<string, Place>>, readOne: typeof readObject) {
    const entries = Object.entries(places).map(async ([key, place]) => {
      const fact = await readOne(this.#ports, place);
      return [key, fact.kind === 'known' ? fact.value : undefined] as const;
    });
    return Object.fromEntries(await Promise.all(entries));
  }

  async #replicaLimit(ref: WorkloadRef, symptoms: readonly Evidence[]) {
    const mayBeOverloaded = symptoms.some(
      (each) => isDelay(each) || ['ErrorRate', 'RequestRate'].includes(each.detector),
    );
    if (!mayBeOverloaded) return undefined;
    const { namespace } = ref;
    const [hpaScaler, kedaScaler] = SCALERS;
    const hpa = autoscalerOf(ref, await this.#list({ ...hpaScaler.place, namespace }));
    const scaledObjects = isKedasOwn(hpa)
      ? await this.#list({ ...kedaScaler.place, namespace })
      : [];
    return autoscalerLimit(hpa, scaledObjects);
  }

  async #volumeLimit({ uid, namespace }: WorkloadRef, { symptoms, fullClaim }: Signs) {
    const filling = symptoms.find(({ detector }) => detector === 'VolumeFilling');
    // The key of that symptom is "<what runs out> <claim>".
    const name = fullClaim ?? filling?.symptom?.key?.split(' ')[1];
    if (!name) return undefined;
    const isMounted = this.#ports.state
      .podsOf(uid)
      .some(({ facts }) => facts.claims.includes(name));
    if (!isMounted) return undefined;
    const claim = await this.#get({ ...CORE, resource: 'persistentvolumeclaims', namespace, name });
    return volumeLimit(claim, fullClaim !== undefined);
  }

  async #probeLimit(ref: WorkloadRef, symptoms: readonly Evidence[]) {
    const evidence = symptoms.find(isProbeOutage);
    if (evidence === undefined) return undefined;
    const { pod, container } = evidence.subject;
    const place = { namespace: ref.namespace, fieldSelector: `involvedObject.uid=${pod.uid}` };
    const [workload, events] = await Promise.all([
      this.#workload(ref),
      this.#list({ ...CORE, resource: 'events', ...place }),
    ]);
    const edit = probeEdit(templateOf(workload), events, {
      container,
      isKilled: evidence.outage?.reason === 'KilledByProbe',
      sinceMs: beganAtMs(evidence) - EVENT_SLACK_MS,
    });
    if (edit === undefined) return undefined;
    const pods = this.#ports.state.podsOf(ref.uid).map(({ facts }) => facts);
    return containerLimit(ref, workload, {
      ...edit,
      note: `${edit.note}; ${rolloutWarning(workload, pods)}`,
    });
  }

  #workload({ kind, namespace, name }: WorkloadRef): Promise<unknown> {
    return this.#get({ ...collectionOf(kind), namespace, name });
  }

  /** Returns `null` if the object cannot be read. That only costs a piece of advice. */
  async #get(place: Place): Promise<unknown> {
    const read = await readObject(this.#ports, place);
    return read.kind === 'known' ? read.value : null;
  }

  async #list(place: Place): Promise<readonly unknown[]> {
    const read = await readList(this.#ports, place);
    return read.kind === 'known' ? read.value : [];
  }
}
