// SPDX-License-Identifier: Apache-2.0
import { type Binding, type BoundTelemetry, bindingKey, isTelemetry } from '../../api/binding.ts';
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { Analysis, PodsRange } from '../../base/domain/messages/analysis.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import {
  type Figures,
  type Measured,
  requestFigures,
  SERVED_MS,
} from '../../base/domain/telemetry/measured.ts';
import { durationMs } from '../../base/domain/text/duration.ts';

/** The workload that rules are about. */
export interface QueriedWorkload {
  readonly namespace: string;
  readonly podUids: readonly string[];
  /** The pod that an action replaces; `null`: none. */
  readonly besides: string | null;
  /** See the query `served`. For a gate, a silent workload must stay unknown, which blocks every action. */
  readonly withCallers?: 'always' | 'ifObserved';
}

interface Ports {
  readonly analysis: Pick<Analysis, 'query'>;
  readonly clock: Pick<Clock, 'wallMs'>;
}

/** The values for all pods, and for all but the one that is replaced. */
interface Answer {
  readonly all: Fact<Figures>;
  readonly others: Figures | null;
}

const queryRequests = async (
  { analysis }: Ports,
  { route, to }: NonNullable<Binding['requests']>,
  range: PodsRange,
): Promise<Answer> => {
  const only = { ...(route !== undefined && { route }), ...(to !== undefined && { to }) };
  const { all, others } = await analysis.query({ kind: 'served', ...range, ...only });
  const windowMs = range.untilMs - range.sinceMs;
  return {
    all:
      all === null
        ? unknown('no telemetry reports the requests')
        : known(requestFigures(all, windowMs), range.untilMs, 'telemetry'),
    others: others === null ? null : requestFigures(others, windowMs),
  };
};

const queryMetric = async (
  { analysis }: Ports,
  { name: metric, attributes = {} }: NonNullable<Binding['metric']>,
  range: PodsRange,
): Promise<Answer> => {
  const { all, others } = await analysis.query({
    kind: 'measured',
    ...range,
    metric,
    attributes,
  });
  return { all, others: others?.kind === 'known' ? others.value : null };
};

const readOne = async (
  ports: Ports,
  { kind, resourceName, metric, requests }: Binding,
  { namespace, ...pods }: QueriedWorkload,
): Promise<Fact<Measured>> => {
  const untilMs = ports.clock.wallMs();
  const window = (metric ?? requests)?.window;
  const sinceMs = untilMs - (window === undefined ? SERVED_MS : durationMs(window));
  const other =
    kind === undefined || resourceName === undefined
      ? {}
      : { workload: { namespace, kind, name: resourceName } };
  const { besides } = pods;
  const range = { ...pods, ...other, sinceMs, untilMs };
  try {
    const { all, others } =
      metric === undefined
        ? await queryRequests(ports, requests ?? {}, range)
        : await queryMetric(ports, metric, range);
    if (all.kind === 'unknown') {
      return resourceName === undefined
        ? all
        : unknown(`${all.missing} of ${kind} ${resourceName}, or it does not exist`);
    }
    const rest = others === null || besides === null ? null : { besides, figures: others };
    return { ...all, value: { all: all.value, others: rest } };
  } catch (error) {
    return unknown(error instanceof Error ? error.message : 'telemetry is unavailable');
  }
};

/**
 * Asks for the telemetry that rules about a workload are bound to, each once and one after the other: all
 * namespaces share the analysis worker.
 */
export const readTelemetry = async (
  ports: Ports,
  bindings: readonly Binding[],
  workload: QueriedWorkload,
): Promise<BoundTelemetry> => {
  const distinct = new Map(bindings.filter(isTelemetry).map((each) => [bindingKey(each), each]));
  const read = new Map<string, Fact<Measured>>();
  for (const [key, each] of distinct) read.set(key, await readOne(ports, each, workload));
  return read;
};
