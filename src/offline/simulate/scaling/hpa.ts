// SPDX-License-Identifier: Apache-2.0
/**
 * The HorizontalPodAutoscaler on CPU utilisation, as its controller decides.
 *
 * Source: Kubernetes 1.37, pkg/controller/podautoscaler: horizontal.go (`reconcileAutoscaler`, and what it
 * calls to normalise), replica_calculator.go (`GetResourceReplicas`, `groupPods`), metrics/utilization.go.
 * Times are seconds.
 */
import { type Change, type Pace, paceLimit } from '../../../theory/control/pace.ts';

/** What an HPA is told. */
export interface HpaSpec {
  readonly minReplicas: number;
  readonly maxReplicas: number;
  /** Per cent of the CPU request. */
  readonly targetUtilization: number;
  /** Missing: the rules of an HPA without `behavior`, which are others than the defaults of `behavior`. */
  readonly behavior?: { readonly scaleUp: Pace; readonly scaleDown: Pace };
}

/** CPU that a pod used, as the metrics API tells it. */
export interface CpuSample {
  readonly milliCpu: number;
  /** End of the window that it was measured over. */
  readonly at: number;
  readonly windowSeconds: number;
}

/** What the controller sees of a pod. */
export interface HpaPod {
  readonly phase: 'Pending' | 'Running' | 'Failed';
  readonly isDeleted?: boolean;
  readonly startedAt: number;
  readonly isReady: boolean;
  /** When it last became Ready or ceased to be. */
  readonly readyChangedAt: number;
  readonly requestMilliCpu: number;
  readonly sample: CpuSample | null;
}

/** Settings of kube-controller-manager, at their defaults. */
const TOLERANCE = 0.1;
const DOWNSCALE_STABILISATION = 300;
const CPU_INITIALISATION = 300;
const INITIAL_READINESS_DELAY = 30;

const isWithinTolerance = (ratio: number): boolean =>
  1 - TOLERANCE <= ratio && ratio <= 1 + TOLERANCE;

interface Usage {
  readonly milliCpu: number;
  readonly request: number;
}

/** The per cent is cut to a whole number, as in the source. */
const usageRatio = (pods: readonly Usage[], target: number): number => {
  const used = pods.reduce((sum, pod) => sum + pod.milliCpu, 0);
  const requested = pods.reduce((sum, pod) => sum + pod.request, 0);
  return Math.trunc((used * 100) / requested) / target;
};

const isUnready = (pod: HpaPod, sample: CpuSample, now: number): boolean =>
  pod.startedAt + CPU_INITIALISATION > now
    ? !pod.isReady || sample.at < pod.readyChangedAt + sample.windowSeconds
    : !pod.isReady && pod.startedAt + INITIAL_READINESS_DELAY > pod.readyChangedAt;

type Group = 'ignored' | 'unready' | 'missing' | 'ready';

const groupOf = (pod: HpaPod, now: number): Group => {
  if (pod.isDeleted === true || pod.phase === 'Failed') return 'ignored';
  if (pod.phase === 'Pending') return 'unready';
  if (pod.sample === null) return 'missing';
  return isUnready(pod, pod.sample, now) ? 'unready' : 'ready';
};

/** Pods that say nothing stand against the change: they use all on the way down, nothing on the way up. */
const assumedOf = (
  { missing, unready }: Readonly<Record<Group, readonly Usage[]>>,
  ratio: number,
  target: number,
): readonly Usage[] => {
  if (ratio > 1) return [...missing, ...unready];
  if (ratio === 1) return [];
  const share = Math.max(100, target);
  return missing.map(({ request }) => ({
    request,
    milliCpu: Math.trunc((request * share) / 100),
  }));
};

/** Gives the replicas that CPU utilisation asks for; `null`: no pod tells. */
export const replicasForCpu = (
  current: number,
  target: number,
  pods: readonly HpaPod[],
  now: number,
): number | null => {
  const groups: Record<Group, Usage[]> = { ignored: [], unready: [], missing: [], ready: [] };
  for (const pod of pods) {
    const group = groupOf(pod, now);
    const milliCpu = group === 'ready' ? (pod.sample?.milliCpu ?? 0) : 0;
    groups[group].push({ request: pod.requestMilliCpu, milliCpu });
  }
  const { ready, missing, unready } = groups;
  if (ready.length === 0) return null;
  const ratio = usageRatio(ready, target);
  if (missing.length === 0 && (unready.length === 0 || ratio <= 1)) {
    return isWithinTolerance(ratio) ? current : Math.ceil(ratio * ready.length);
  }
  return withAssumed([...ready, ...assumedOf(groups, ratio, target)], ratio, current, target);
};

/** What was assumed may shrink a change, but neither turn it nor make it greater. */
const withAssumed = (
  all: readonly Usage[],
  ratio: number,
  current: number,
  target: number,
): number => {
  const renewed = usageRatio(all, target);
  const hasTurned = (ratio < 1 && renewed > 1) || (ratio > 1 && renewed < 1);
  if (isWithinTolerance(renewed) || hasTurned) return current;
  const replicas = Math.ceil(renewed * all.length);
  const isAgainst = renewed < 1 ? replicas > current : replicas < current;
  return isAgainst ? current : replicas;
};

/** What the controller remembers of one HPA. */
export interface HpaMemory {
  readonly recommendations: readonly { readonly at: number; readonly replicas: number }[];
  readonly changes: readonly Change[];
}

const sinceOf = ({ recommendations }: HpaMemory, holds: (at: number) => boolean): number[] =>
  recommendations.filter(({ at }) => holds(at)).map(({ replicas }) => replicas);

const withoutBehavior = (
  memory: HpaMemory,
  { minReplicas, maxReplicas }: HpaSpec,
  { current, asked, now }: { current: number; asked: number; now: number },
): number => {
  const recent = sinceOf(memory, (at) => at >= now - DOWNSCALE_STABILISATION);
  const stable = Math.max(asked, ...recent);
  if (stable < minReplicas) return minReplicas;
  return Math.min(stable, maxReplicas, Math.max(2 * current, 4));
};

/** Keeps what CPU asks for within windows, rates and bounds. */
export const normalise = (
  memory: HpaMemory,
  spec: HpaSpec,
  facts: { readonly current: number; readonly asked: number; readonly now: number },
): number => {
  if (spec.behavior === undefined) return withoutBehavior(memory, spec, facts);
  const { current, asked, now } = facts;
  const { scaleUp, scaleDown } = spec.behavior;
  const recent = ({ stabilizationWindowSeconds }: Pace): number[] =>
    sinceOf(memory, (at) => at > now - stabilizationWindowSeconds);
  const up = Math.min(asked, ...recent(scaleUp));
  const down = Math.max(asked, ...recent(scaleDown));
  const stable = Math.min(Math.max(current, up), down);
  const past = { current, changes: memory.changes, now };
  if (stable > current) return Math.min(stable, spec.maxReplicas, paceLimit(scaleUp, 1, past));
  if (stable === current) return current;
  return Math.max(stable, spec.minReplicas, paceLimit(scaleDown, -1, past));
};

/**
 * A change takes the place of one that its own direction no longer asks for, although the other direction, with
 * a longer period, would still count it: `storeScaleEvent`.
 */
const stored = (
  changes: readonly Change[],
  change: Change,
  { policies }: Pace,
): readonly Change[] => {
  const since = change.at - Math.max(...policies.map(({ periodSeconds }) => periodSeconds));
  const place = changes.findLastIndex(({ at, by }) => by * change.by > 0 && at < since);
  return place === -1 ? [...changes, change] : changes.with(place, change);
};

/** The longest window that `behavior` may name, in seconds. */
const LONGEST_WINDOW = 3_600;

/** One HPA with what its controller remembers. */
export class Hpa {
  #memory: HpaMemory = { recommendations: [], changes: [] };

  /** One sync. @returns the replicas that it writes, or the present ones when it writes nothing */
  sync(spec: HpaSpec, current: number, pods: readonly HpaPod[], now: number): number {
    if (this.#memory.recommendations.length === 0) this.#recommend(current, now);
    const wanted = this.#wanted(spec, current, pods, now);
    const pace = spec.behavior?.[wanted > current ? 'scaleUp' : 'scaleDown'];
    if (wanted !== current && pace !== undefined) {
      const changes = stored(this.#memory.changes, { at: now, by: wanted - current }, pace);
      this.#memory = { ...this.#memory, changes };
    }
    return wanted;
  }

  #recommend(replicas: number, now: number): void {
    const kept = this.#memory.recommendations.filter(({ at }) => at >= now - LONGEST_WINDOW);
    this.#memory = { ...this.#memory, recommendations: [...kept, { at: now, replicas }] };
  }

  #wanted(spec: HpaSpec, current: number, pods: readonly HpaPod[], now: number): number {
    if (current === 0) return 0;
    if (current > spec.maxReplicas) return spec.maxReplicas;
    if (current < spec.minReplicas) return spec.minReplicas;
    const asked = replicasForCpu(current, spec.targetUtilization, pods, now);
    if (asked === null) return current;
    const wanted = normalise(this.#memory, spec, { current, asked, now });
    this.#recommend(asked, now);
    return wanted;
  }
}
