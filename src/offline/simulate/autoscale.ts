// SPDX-License-Identifier: Apache-2.0
/**
 * What would the autoscalers have made of this demand? Reads a recorded demand and plays it against Homeostat,
 * a plain HorizontalPodAutoscaler and Knative's autoscaler, on the same simulated pods.
 */
import { DEMAND_STEP_MS } from '../../base/domain/actions/scaling.ts';
import { settingsForStart } from '../../theory/control/demand.ts';
import type { LatencyGoal } from '../../theory/control/queue.ts';
import { type ScaleRules, USUAL_RULES } from '../../theory/control/scale.ts';
import { drawChart, type Panel } from './scaling/chart.ts';
import { ownScaler } from './scaling/own-scaler.ts';
import { play, type Score } from './scaling/run.ts';
import { hpaScaler, kpaScaler, type ReplicaBounds, type Scaler } from './scaling/scalers.ts';
import type { PodModel } from './scaling/service.ts';
import { ratesOf, readTrace, type Trace, type TraceOptions } from './scaling/trace/read-trace.ts';

/** What a person knows of a service. */
export interface SimulateOptions extends TraceOptions {
  /** A CSV file with the demand. */
  readonly file: Uint8Array;
  /** Requests a second that one pod can serve at most. */
  readonly podRate: number;
  /** Seconds that a request takes in an idle pod. */
  readonly serviceSeconds: number;
  /** Seconds from the creation of a pod until it is Ready. */
  readonly startSeconds: number;
  readonly goal: LatencyGoal;
  readonly replicas: ReplicaBounds;
  /** Ours, where a policy has others than the usual ones within `replicas`. */
  readonly rules?: Omit<ScaleRules, 'goal'>;
  /** Target of the HPA in per cent of the CPU request. */
  readonly utilization: number;
  /** True: the HPA stays, and Homeostat only raises its minimum. */
  readonly onHpa: boolean;
}

/** One autoscaler and what it made of the demand. */
export interface Contestant {
  readonly name: string;
  readonly score: Score;
}

/** What there is to tell. */
export interface Simulation {
  readonly trace: Trace;
  readonly contestants: readonly Contestant[];
  /** The picture. */
  readonly svg: string;
}

/** Deviation of the logarithm of a start: three quarters of the pods are there after 1.2 times the median. */
const START_SPREAD = 0.25;
/** The first replicas are a guess: the time until they are right does not count. */
const WARM_UP_SECONDS = 600;
const POINTS = 700;
const COLOURS = { demand: '#52606d', own: '#0c8599', hpa: '#e8590c', kpa: '#9775fa' } as const;

interface Played extends Contestant {
  readonly colour: string;
  readonly replicas: readonly number[];
  readonly latency: readonly number[];
}

const playOne = (
  demand: Float64Array,
  { name, colour, scaler }: { name: string; colour: string; scaler: Scaler },
  { pod, options }: { pod: PodModel; options: SimulateOptions },
): Played => {
  const step = Math.ceil(demand.length / POINTS);
  const replicas: number[] = [];
  const latency: number[] = [];
  const { goal, podRate, utilization } = options;
  const { min, max } = options.replicas;
  const first = Math.ceil((demand[0] ?? 0) / podRate / (utilization / 100));
  const course = {
    demand,
    pod,
    goal,
    seed: 1,
    warmUpSeconds: Math.min(WARM_UP_SECONDS, demand.length / 10),
    initialReplicas: Math.min(max, Math.max(min, first)),
  };
  const score = play(course, scaler, (now, service, count) => {
    const place = Math.floor(now / step);
    replicas[place] = Math.max(replicas[place] ?? 0, count);
    latency[place] = Math.max(latency[place] ?? 0, service.latencySeconds);
  });
  return { name, colour, score, replicas, latency };
};

const contestantsOf = (
  pod: PodModel,
  options: SimulateOptions,
): readonly { name: string; colour: string; scaler: Scaler }[] => {
  const { replicas, utilization, goal, onHpa } = options;
  const settings = {
    rules: { ...USUAL_RULES, ...replicas, ...options.rules, goal },
    demand: settingsForStart(pod.startSeconds, DEMAND_STEP_MS / 1_000),
  };
  const own = ownScaler(pod, settings);
  return [
    {
      name: onHpa ? 'Homeostat on the HPA' : 'Homeostat',
      colour: COLOURS.own,
      scaler: onHpa ? hpaScaler(pod, utilization, replicas, own) : own,
    },
    {
      name: `HPA at ${utilization} % CPU`,
      colour: COLOURS.hpa,
      scaler: hpaScaler(pod, utilization, replicas),
    },
    { name: 'Knative', colour: COLOURS.kpa, scaler: kpaScaler(pod, 0.7, replicas) },
  ];
};

const highestIn = (demand: Float64Array): number[] => {
  const step = Math.ceil(demand.length / POINTS);
  return Array.from({ length: Math.ceil(demand.length / step) }, (_, i) =>
    demand.subarray(i * step, (i + 1) * step).reduce((most, rate) => Math.max(most, rate), 0),
  );
};

const timeOf = (seconds: number): string => {
  if (seconds < 100) return `${Math.round(seconds)} s`;
  if (seconds < 6_000) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800
    ? `${Number((seconds / 3_600).toFixed(1))} h`
    : `${Number((seconds / 86_400).toFixed(1))} days`;
};

const highest = (lines: readonly (readonly number[])[]): number =>
  lines.flat().reduce((most, value) => Math.max(most, value), 1);

/** Knative may ask for all pods there are, for seconds: that shall not flatten the others. */
const replicasPanel = (played: readonly Played[]): Panel => {
  const calm = played.filter(({ colour }) => colour !== COLOURS.kpa);
  const most = Math.ceil(1.25 * highest(calm.map(({ replicas }) => replicas)));
  const isCut = most < highest(played.map(({ replicas }) => replicas));
  return {
    title: 'Replicas',
    unit: isCut ? `pods, cut off at ${most}` : 'pods',
    lines: played.map(({ colour, replicas }) => ({ colour, values: replicas })).reverse(),
    height: 200,
    ...(isCut ? { most } : {}),
  };
};

const draw = (
  { name }: Trace,
  demand: Float64Array,
  played: readonly Played[],
  { goal, podRate }: SimulateOptions,
): string => {
  const percentile = `p${Number((100 * goal.percentile).toFixed(1))}`;
  return drawChart({
    title: 'Three autoscalers, the same demand',
    subtitle: `${name}: ${timeOf(demand.length)}, played against pods that serve ${Number(podRate.toPrecision(4))} requests a second`,
    columns: [
      `${percentile} above ${goal.seconds} s`,
      'pod-hours',
      'changes',
      'reversals in 10 min',
    ],
    legend: played.map(({ name: who, colour, score }) => ({
      name: who,
      colour,
      figures: [
        timeOf(score.violatedSeconds),
        score.podHours.toFixed(score.podHours < 100 ? 1 : 0),
        String(score.changes),
        String(score.flaps),
      ],
    })),
    panels: [
      {
        title: 'Demand',
        unit: 'requests a second',
        lines: [{ colour: COLOURS.demand, values: highestIn(demand) }],
        height: 150,
      },
      replicasPanel(played),
      ...played.map((each) => ({
        title: `Latency with ${each.name}`,
        unit: `${percentile} in seconds, cut off at ${4 * goal.seconds}`,
        lines: [{ colour: each.colour, values: each.latency }],
        level: { value: goal.seconds, name: 'goal' },
        most: 4 * goal.seconds,
        height: 84,
      })),
    ],
    stepSeconds: Math.ceil(demand.length / POINTS),
  });
};

/** Plays a recorded demand. @throws {TraceError} when the file is not understood, with what to do about it */
export const simulate = (options: SimulateOptions): Simulation => {
  const trace = readTrace(options.file, options);
  const demand = ratesOf(trace);
  const pod: PodModel = {
    serviceSeconds: options.serviceSeconds,
    concurrency: Math.max(1, options.podRate * options.serviceSeconds),
    startSeconds: options.startSeconds,
    startSpread: START_SPREAD,
  };
  const played = contestantsOf(pod, options).map((each) => playOne(demand, each, { pod, options }));
  const contestants = played.map(({ name, score }) => ({ name, score }));
  return { trace, contestants, svg: draw(trace, demand, played, options) };
};
