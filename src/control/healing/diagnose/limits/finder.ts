// SPDX-License-Identifier: Apache-2.0
/** Gathers what shows that the workload of an Incident has run into a limit. */

import type { Incident } from '../../../../api/incident.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { collectionOf, isHealable } from '../../../../base/domain/cluster/workload-kinds.ts';
import {
  type Disturbance,
  isRootOf,
  isSure,
  visibleIn,
} from '../../../../base/domain/diagnosis/disturbance.ts';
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

const isVictim = (sure: Disturbance | undefined, { uid }: WorkloadRef): boolean =>
  sure !== undefined && !isRootOf(sure, uid);

/** By then the trial of a restart has been proposed, if it fits. */
const RESTART_DUE_MS = 90_000;

export class LimitFinder {
  readonly #ports: HealingPorts;
  readonly #singleProcessOomKill: boolean;
  /** By the uid of the Incident. `key` stands for the symptoms, and the objects are read again when they change. */
  readonly #known = new Map<string, Limits & { readonly key: string; readonly untilMs: number }>();

  constructor(ports: HealingPorts, singleProcessOomKill = true) {
    this.#ports = ports;
    this.#singleProcessOomKill = singleProcessOomKill;
  }

  retain(incidents: readonly Incident[]): void {
    if (this.#known.size === 0) return;
    const open = new Set(
      incidents.flatMap(({ metadata, status }) =>
        status?.state === 'Resolved' ? [] : metadata.uid,
      ),
    );
    for (const uid of this.#known.keys()) if (!open.has(uid)) this.#known.delete(uid);
  }

  /** The analysis knows CPU only from telemetry. Without that, metrics.k8s.io explains why a workload is slow. */
  throttlingOf(workload: WorkloadRef, sinceMs: number): string | undefined {
    return this.#cpuShortage(workload, sinceMs, [])?.observed;
  }

  async find(incident: Incident, incidentCase: IncidentCase): Promise<Limits> {
    return {
      ...(await this.#observed(incident, incidentCase)),
      suspected:
        this.#ofKills(incident, incidentCase) ??
        this.#ofWorkers(incident, incidentCase) ??
        this.#ofBursts(incident, incidentCase),
    };
  }

  /** The reason Crashing means that the Events were read, and name no probe. */
  #ofKills({ spec }: Incident, { symptoms, disturbance }: IncidentCase) {
    const { uid } = spec.subject.workload;
    if (disturbance && isSure(disturbance) && !isRootOf(disturbance, uid)) return undefined;
    const crash = symptoms.find(
      (each) => subjectKey(each) === uid && each.outage?.reason === 'Crashing',
    );
    return crash && unexplainedKills(this.#ports.state.podsOf(uid), beganAtMs(crash));
  }

  /** The cause is slow, which perhaps only its callers report, and uses much of its CPU limit. */
  #ofBursts({ metadata }: Incident, { disturbance, symptoms }: IncidentCase) {
    if (disturbance === null || !symptoms.some(isDelay)) return undefined;
    const [{ kind, party, podUid }] = disturbance.suspects;
    if (!SLOWNESS_FAULT_KINDS.includes(kind) || party.workload?.namespace !== metadata.namespace)
      return undefined;
    const { state, clock } = this.#ports;
    const pods = state.podsOf(party.workload.uid);
    // A pod that is slower than its peers has the same limit as they have.
    if (podUid && pods.length > 1) return undefined;
    const times = { sinceMs: disturbance.onsetMs, nowMs: clock.wallMs() };
    return cpuShortage(pods, this.#polled(party.workload.uid), times, true);
  }

  /** A server accepts connections and drops them without a response. */
  #ofWorkers({ metadata: { namespace } }: Incident, { disturbance }: IncidentCase) {
    if (disturbance === null) return undefined;
    const [
      { state, metrics },
      {
        onsetMs,
        suspects: [{ kind, party }],
      },
    ] = [this.#ports, disturbance];
    if (kind !== 'Silent' || party.workload?.namespace !== namespace) return undefined;
    const errors = errorsIn(visibleIn(namespace, disturbance));
    if (!errors.includes('ConnectionLost') || errors.includes('Unreachable')) return undefined;
    const range = { fromMs: onsetMs - SAMPLE_MS, toMs: Infinity };
    const shortage = workerShortage(state.podsOf(party.workload.uid), onsetMs, (uid, container) =>
      Math.max(0, ...metrics.series(uid, container, range).map(({ bytes }) => bytes)),
    );
    // With cgroup v2, the kernel kills all processes of a container unless the kubelet sets singleProcessOOMKill.
    if (shortage === undefined || this.#singleProcessOomKill) return shortage;
    return this.#ports.clock.wallMs() - onsetMs < RESTART_DUE_MS
      ? undefined
      : { ...shortage, isUnlikely: true };
  }

  /** A victim reaches its limits too, but raising them would only put more load on the cause. */
  async #observed(
    { metadata, spec, status }: Incident,
    incidentCase: IncidentCase,
  ): Promise<Limits> {
    const ref = { ...spec.subject.workload, namespace: metadata.namespace };
    const symptoms = incidentCase.symptoms.filter((each) => subjectKey(each) === ref.uid);
    const { disturbance } = incidentCase;
    const sure = disturbance && isSure(disturbance) ? disturbance : undefined;
    const full = status?.investigation?.fullClaims.find(
      ({ workload }) => workload === `${ref.kind}/${ref.name}`,
    )?.name;
    if (!(symptoms[0] ?? full) || isFinding(incidentCase) || isVictim(sure, ref))
      return { reached: [] };
    const kind = sure?.suspects[0].kind;
    const shortage = await this.#shortage(ref, symptoms, kind === 'Cpu' || kind === 'Surge');
    const slow = shortage ? undefined : symptoms.find(({ detector }) => detector === 'Latency');
    const awaitsCpu =
      slow !== undefined &&
      isCpuDue(this.#polled(ref.uid), beganAtMs(slow), this.#ports.clock.wallMs());
    const { limit, container } = shortage ?? {};
    const seen = symptoms.map(({ detector, outage }) => outage?.reason ?? detector);
    const [key, nowMs] = [[kind, container, limit, seen, full].join(), this.#ports.clock.monoMs()];
    const known = this.#known.get(metadata.uid);
    if (known?.key === key && nowMs < known.untilMs)
      return { reached: known.reached, shortage, awaitsCpu };
    const all = await Promise.all([
      isCausedByChange(kind) ? undefined : this.#replicas(ref, symptoms),
      this.#volume(ref, symptoms, full),
      isHealable(ref.kind) &&
        (shortage
          ? !isCausedByChange(kind) && this.#resource(ref, shortage)
          : this.#probe(ref, symptoms)),
    ]);
    const reached = all.flatMap((each) => each || []);
    this.#known.set(metadata.uid, { reached, key, untilMs: nowMs + REREAD_MS });
    return { reached, shortage, awaitsCpu };
  }

  async #shortage(ref: WorkloadRef, symptoms: readonly Evidence[], blamesLoad: boolean) {
    const { state, analysis, clock } = this.#ports;
    const [pods, sinceMs] = [state.podsOf(ref.uid), Math.min(...symptoms.map(beganAtMs))];
    const ofMemory = memoryShortage(pods, sinceMs);
    const podUids = pods.flatMap(({ facts }) =>
      facts.containers.some(({ cpuLimitCores }) => cpuLimitCores) ? facts.uid : [],
    );
    if (ofMemory || podUids.length === 0 || !(blamesLoad || symptoms.some(isDelay)))
      return ofMemory;
    const answer = await analysis
      .query({ kind: 'cpu', podUids, nowMs: clock.wallMs() })
      .catch(() => null);
    return this.#cpuShortage(ref, sinceMs, answer?.readings ?? []);
  }

  #cpuShortage({ uid }: WorkloadRef, sinceMs: number, ofTelemetry: readonly CpuReading[]) {
    const { state, clock } = this.#ports;
    const readings = [...ofTelemetry, ...this.#polled(uid)];
    return cpuShortage(state.podsOf(uid), readings, { sinceMs, nowMs: clock.wallMs() });
  }

  #polled(workloadUid: string): readonly CpuReading[] {
    const { state, metrics } = this.#ports;
    return state
      .podsOf(workloadUid)
      .flatMap(({ facts }) =>
        facts.containers.flatMap(
          ({ name, cpuLimitCores }) => (cpuLimitCores && metrics.cpu(facts.uid, name)) || [],
        ),
      );
  }

  async #resource(ref: WorkloadRef, { resource, container, pod: target, observed }: Shortage) {
    const [{ state, clock }, { namespace, name }, params] = [this.#ports, target, { resource }];
    const [rawTarget, read, around] = await Promise.all([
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
      dependencies: around,
    };
    return limitAdvice(facts, observed, clock.wallMs());
  }

  async #readEach(places: Readonly<Record<string, Place>>, read: typeof readObject) {
    const entries = Object.entries(places).map(async ([key, place]) => {
      const fact = await read(this.#ports, place);
      return [key, fact.kind === 'known' ? fact.value : undefined] as const;
    });
    return Object.fromEntries(await Promise.all(entries));
  }

  async #replicas(ref: WorkloadRef, symptoms: readonly Evidence[]) {
    if (!symptoms.some((each) => isDelay(each) || /^(Error|Request)Rate$/.test(each.detector)))
      return undefined;
    const [[{ place }, keda], { namespace }] = [SCALERS, ref];
    const hpa = autoscalerOf(ref, await this.#list({ ...place, namespace }));
    return autoscalerLimit(
      hpa,
      isKedasOwn(hpa) ? await this.#list({ ...keda.place, namespace }) : [],
    );
  }

  /** @param full the claim on which a container has found no space */
  async #volume({ uid, namespace }: WorkloadRef, symptoms: readonly Evidence[], full?: string) {
    // The key of the symptom is what runs out, and the claim.
    const name =
      full ??
      symptoms.find(({ detector }) => detector === 'VolumeFilling')?.symptom?.key?.split(' ')[1];
    if (!name || !this.#ports.state.podsOf(uid).some(({ facts }) => facts.claims.includes(name)))
      return undefined;
    return volumeLimit(
      await this.#get({ ...CORE, resource: 'persistentvolumeclaims', namespace, name }),
      full !== undefined,
    );
  }

  async #probe(ref: WorkloadRef, symptoms: readonly Evidence[]) {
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

  async #get(place: Place): Promise<unknown> {
    const read = await readObject(this.#ports, place);
    return read.kind === 'known' ? read.value : null;
  }

  async #list(place: Place): Promise<readonly unknown[]> {
    const read = await readList(this.#ports, place);
    return read.kind === 'known' ? read.value : [];
  }
}
