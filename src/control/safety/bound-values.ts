// SPDX-License-Identifier: Apache-2.0
/** The type and the value of each binding of a CEL rule. */
import { type Binding, bindingKey, isTelemetry } from '../../api/binding.ts';
import { boundsText } from '../../base/domain/telemetry/bounds.ts';
import { type Figures, requestFigures, SERVED_MS } from '../../base/domain/telemetry/measured.ts';
import {
  declaredTypeOf,
  isLogCount,
  LOG_COUNTS,
  SEVERITIES,
} from '../../base/domain/telemetry/metrics.ts';
import { metricName, QUANTITIES } from '../../ingestion/otlp/semantics/metrics/metric-names.ts';
import { kubernetesKind } from '../expression/kubernetes-kinds.ts';
import { remedyFor } from '../expression/nearest-name.ts';
import { Missing } from '../expression/outcome.ts';
import type { Schema, Structure } from '../expression/schema.ts';
import type { InvariantFacts } from './gathered-facts.ts';
import type { InvariantState } from './invariant.ts';
import { isGone } from './request-invariants.ts';

/** A type, or what is wrong with the binding. */
type Typed =
  | { readonly schema: Schema; readonly fault?: never }
  | { readonly fault: string; readonly schema?: never };

const figures = (name: string, kinds: Readonly<Record<string, 'double' | 'duration'>>) => {
  const fields = Object.entries(kinds).map(([field, kind]) => [field, { kind }] as const);
  return { kind: 'object', name, fields: Object.fromEntries(fields) } as const satisfies Structure;
};

const COUNTED = { count: 'double', perSecond: 'double' } as const;
const TIMES = { mean: 'duration', p50: 'duration', p95: 'duration', p99: 'duration' } as const;
const AMOUNTS = { mean: 'double', p50: 'double', p95: 'double', p99: 'double' } as const;
const LEVEL = { min: 'double', avg: 'double', max: 'double', sum: 'double' } as const;

const served = figures('requests', { ...COUNTED, errorRate: 'double', ...TIMES });

/** What is known of requests, also of those that a rule reads without a binding. */
export const REQUESTS = {
  ...served,
  fields: { ...served.fields, errorRate: { kind: 'double', isShare: true } },
} as const satisfies Structure;

/** Names of what may be bound: a node's values are not those of a workload. */
const NAMES: readonly string[] = [
  ...QUANTITIES.filter(({ scope }) => scope === 'container' || scope === 'pod').map(
    ({ name }) => name,
  ),
  ...Object.keys(LOG_COUNTS),
];

const logsOf = (name: keyof typeof LOG_COUNTS, attributes: Readonly<Record<string, string>>) => {
  const { severity } = attributes;
  const isLevel = severity === undefined || (SEVERITIES as readonly string[]).includes(severity);
  return isLevel
    ? { schema: figures(name, COUNTED) }
    : { fault: `no log has the severity \`${severity}\`: ${remedyFor(severity, SEVERITIES)}` };
};

const metricOf = ({ name, attributes = {} }: NonNullable<Binding['metric']>): Typed => {
  if (!NAMES.includes(name)) {
    const renamed = metricName(name)?.quantity.name;
    const remedy =
      renamed !== undefined && NAMES.includes(renamed)
        ? `it is called \`${renamed}\` here`
        : remedyFor(name, NAMES);
    const declared =
      renamed === undefined && /^\w+_\w+$/.test(name)
        ? `; for one of the chart's declaredMetrics, write \`gauge:${name}\` or \`counter:${name}\``
        : '';
    return { fault: `no metric \`${name}\` is stored for pods: ${remedy}${declared}` };
  }
  const quantity = metricName(name)?.quantity;
  const known = isLogCount(name) ? [LOG_COUNTS[name].attribute] : quantity?.attributes;
  // A level keeps all its attributes; of anything else one that is not kept would select nothing, which counts as 0.
  const unknown = Object.keys(attributes).find((each) => known?.includes(each) !== true);
  if (unknown !== undefined && quantity?.kind !== 'level') {
    return {
      fault: `\`${name}\` has no attribute \`${unknown}\`: ${remedyFor(unknown, known ?? [])}`,
    };
  }
  if (isLogCount(name)) return logsOf(name, attributes);
  if (quantity?.kind === 'level') return { schema: figures(name, LEVEL) };
  if (quantity?.kind === 'increment') return { schema: figures(name, COUNTED) };
  const sizes = quantity?.dimension === 'time' ? TIMES : AMOUNTS;
  return { schema: figures(name, { ...COUNTED, ...sizes }) };
};

/** Finds the type that a binding has in an expression. */
export const boundType = ({ kind, resourceName, metric, requests }: Binding): Typed => {
  if (requests !== undefined) return { schema: REQUESTS };
  if (metric !== undefined) {
    const type = declaredTypeOf(metric.name);
    return type ? { schema: figures(type, type === 'gauge' ? LEVEL : COUNTED) } : metricOf(metric);
  }
  if (kind === undefined) return { fault: 'this version of the operator does not support it' };
  const element = kubernetesKind(kind);
  return {
    schema: resourceName === undefined ? { kind: 'list', element, maxItems: 500 } : element,
  };
};

/** Stands for an open end: CEL's durations are finite. */
const LARGEST = { duration: 1e9, double: Number.MAX_VALUE } as const;

const fieldValue = (name: string, field: string, value: Figures[string], isTime: boolean) => {
  const of = `\`${field}\` of \`${name}\``;
  const raw = (amount: number) =>
    isTime ? `${Math.min(amount, LARGEST.duration).toFixed(6)}s` : Math.min(amount, LARGEST.double);
  if (typeof value === 'number' && !Number.isNaN(value)) return raw(value);
  if (value === null || typeof value === 'number') {
    const isRate = field === 'perSecond';
    return new Missing(
      isRate ? `too little of the window was observed for ${of}` : `no telemetry reports ${of}`,
    );
  }
  const why =
    field === 'count'
      ? 'a part of the window was not observed'
      : 'the buckets of its histogram are too wide or missing';
  const bounds = boundsText(
    value,
    (amount) => `${Number(amount.toPrecision(3))}${isTime ? 's' : ''}`,
  );
  return new Missing(`${of} is ${bounds}, because ${why}`, [raw(value.low), raw(value.high)]);
};

/** Converts metric values for an expression; a value that is not known is missing. */
const metricValues = (name: string, given: Figures, { fields }: Structure): unknown =>
  Object.fromEntries(
    Object.entries(fields).map(([field, { kind }]) => [
      field,
      fieldValue(name, field, given[field] ?? null, kind === 'duration'),
    ]),
  );

/** Only the predicted pods describe the workload after an action, so a binding to it is missing then. */
const predictedObject = (
  object: unknown,
  { isPresent }: InvariantState,
  { workload }: InvariantFacts,
): unknown => {
  const uid = (object as { readonly metadata?: { readonly uid?: unknown } }).metadata?.uid;
  const isItself = workload.kind === 'known' && workload.value.ref.uid === uid;
  return isItself && !isPresent
    ? new Missing('a binding cannot predict the workload itself: read `pods` and `replicas`')
    : object;
};

const objectsOf = (binding: Binding, state: InvariantState, facts: InvariantFacts): unknown => {
  const { name, kind, resourceName } = binding;
  const fact = facts.objects.get(bindingKey(binding));
  if (fact?.kind !== 'known') return new Missing(fact?.missing ?? `\`${name}\` was not read`);
  const objects = fact.value.map((each) => predictedObject(each, state, facts));
  if (objects.length > 0) return resourceName === undefined ? objects : objects[0];
  return new Missing(
    resourceName === undefined
      ? `no ${kind} is selected by the binding \`${name}\``
      : `there is no ${kind} ${resourceName}`,
  );
};

/** Finds what a rule reads as `requests`: those of the last minutes. */
export const requestsValue = (
  state: InvariantState,
  { requests }: InvariantFacts,
  isWithoutGone: boolean,
): unknown => {
  if (requests.kind === 'unknown') return new Missing(requests.missing);
  const { all, others } = requests.value;
  const isOthers = isWithoutGone && others !== null && isGone(state, others.besides);
  const figures = requestFigures(isOthers ? others.served : all, SERVED_MS);
  return metricValues('requests', figures, REQUESTS);
};

/**
 * Finds the value of a binding in a state. Telemetry cannot be predicted, so the present values stand for every state.
 * @param isWithoutGone without those of the pod that is gone by then, where they are told pod by pod
 */
export const boundValue = (
  binding: Binding,
  state: InvariantState,
  facts: InvariantFacts,
  isWithoutGone: boolean,
): unknown => {
  if (!isTelemetry(binding)) return objectsOf(binding, state, facts);
  const fact = facts.telemetry.get(bindingKey(binding));
  const { schema } = boundType(binding) as { readonly schema?: Structure };
  if (fact?.kind !== 'known' || schema === undefined) {
    return new Missing(
      `\`${binding.name}\`: ${fact?.kind === 'unknown' ? fact.missing : 'it was not read'}`,
    );
  }
  const { all, others } = fact.value;
  const isOthers = isWithoutGone && others !== null && isGone(state, others.besides);
  return metricValues(binding.name, isOthers ? others.figures : all, schema);
};

/** Returns whether an action on the workload may change a binding in a way that cannot be predicted. */
export const isMovedByActions = (binding: Binding): boolean =>
  isTelemetry(binding) ||
  binding.kind === 'PodDisruptionBudget' ||
  binding.kind === 'HorizontalPodAutoscaler';
