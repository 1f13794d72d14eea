// SPDX-License-Identifier: Apache-2.0
/**
 * What else a rule may read, each by a name of its own: other objects of the same namespace, and what telemetry says of
 * the workload, or of another one there.
 */
import { z } from 'zod';
import type { Fact } from '../base/domain/actions/fact.ts';
import type { Measured } from '../base/domain/telemetry/measured.ts';
import { labelSelectorSchema } from './label-selector.ts';
import { mapOf, ruled } from './rule.ts';
import { durationFrom, objectNameSchema } from './scalars.ts';

/** Kinds that can be bound, and where they are read. No Pod: what becomes of one, only `pods` foretells. */
export const BOUND_KINDS = {
  DaemonSet: { group: 'apps', version: 'v1', resource: 'daemonsets' },
  Deployment: { group: 'apps', version: 'v1', resource: 'deployments' },
  HorizontalPodAutoscaler: {
    group: 'autoscaling',
    version: 'v2',
    resource: 'horizontalpodautoscalers',
  },
  PodDisruptionBudget: { group: 'policy', version: 'v1', resource: 'poddisruptionbudgets' },
  Service: { group: '', version: 'v1', resource: 'services' },
  StatefulSet: { group: 'apps', version: 'v1', resource: 'statefulsets' },
} as const;

/** A kind that can be bound. */
export type BoundKind = keyof typeof BOUND_KINDS;

/** Those that have pods, of which telemetry tells. */
const WORKLOADS: readonly BoundKind[] = ['DaemonSet', 'Deployment', 'StatefulSet'];

const NAME = /^[a-zA-Z][a-zA-Z0-9_]*$/;
const nameMessage = 'must be a CEL identifier, such as `database`: no dashes';

const quoted = (names: readonly string[]): string => names.map((each) => `'${each}'`).join(', ');

// Spans are kept for little longer.
const windowSchema = durationFrom('1m', '10m')
  .optional()
  .describe('Lookback window. Defaults to 5m.');

const metricSchema = z.object({
  name: z
    .string()
    .min(1)
    .max(128)
    .describe(
      'Canonical name of the metric, such as `container.memory.working_set` or `log.records`; `gauge:NAME` or `counter:NAME` for one that the chart declares.',
    ),
  attributes: mapOf(z.string().min(1).max(128), z.string().max(256), 8)
    .optional()
    .describe('Only series with these attributes, such as `severity: ERROR`.'),
  window: windowSchema,
});

const requestsSchema = ruled(
  z.object({
    route: z
      .string()
      .min(1)
      .max(256)
      .optional()
      .describe('Only requests to this route, such as `/checkout`.'),
    to: z
      .string()
      .min(1)
      .max(128)
      .optional()
      .describe(
        'Selects outgoing requests instead: those sent to the service, database or queue of this name.',
      ),
    window: windowSchema,
  }),
  {
    cel: '!has(self.route) || !has(self.to)',
    holds: ({ route, to }) => route === undefined || to === undefined,
    message: 'must not have both `route` and `to`: use two bindings',
  },
);

/** Tells telemetry from an object. */
export const isTelemetry = (binding: {
  readonly metric?: unknown;
  readonly requests?: unknown;
}): boolean => binding.metric !== undefined || binding.requests !== undefined;

/**
 * Schema of one binding.
 * @param taken names that mean something already
 */
export const bindingSchema = (taken: readonly string[]) => {
  const message = `must not be one of ${taken.map((each) => `\`${each}\``).join(', ')}: these variables are predefined`;
  return ruled(
    z.object({
      name: ruled(
        z.string().min(1).max(63).regex(NAME, { error: nameMessage }),
        {
          cel: `self.matches('${NAME.source}')`,
          holds: () => true,
          message: nameMessage,
        },
        {
          cel: `!(self in [${quoted(taken)}])`,
          holds: (name) => !taken.includes(name),
          message,
        },
      ).describe('Name of the variable in the expression.'),
      kind: z
        .enum(Object.keys(BOUND_KINDS) as [BoundKind, ...BoundKind[]])
        .optional()
        .describe('Kind of the object. If omitted, the telemetry is that of the workload itself.'),
      resourceName: objectNameSchema
        .optional()
        .describe('Binds one object in the namespace by name. Mutually exclusive with `selector`.'),
      selector: labelSelectorSchema
        .optional()
        .describe(
          'Binds the list of objects with these labels. Mutually exclusive with `resourceName`.',
        ),
      metric: metricSchema
        .optional()
        .describe('Binds a metric or the log count of the object instead of the object itself.'),
      requests: requestsSchema
        .optional()
        .describe(
          'Binds the requests that the object served or sent instead of the object itself.',
        ),
    }),
    {
      cel: 'has(self.metric) ? !has(self.requests) : has(self.requests) || has(self.kind)',
      holds: ({ kind, metric, requests }) =>
        metric === undefined ? (requests ?? kind) !== undefined : requests === undefined,
      message:
        'must have `kind` for an object, or one of `metric` and `requests` for telemetry, such as `requests: {}`',
    },
    {
      cel: '!has(self.kind) || has(self.metric) || has(self.requests) || has(self.resourceName) != has(self.selector)',
      holds: (binding) =>
        binding.kind === undefined ||
        isTelemetry(binding) ||
        (binding.resourceName === undefined) !== (binding.selector === undefined),
      message:
        'must have exactly one of `resourceName` and `selector`: name one object, or select a list by labels',
    },
    {
      cel: `!has(self.metric) && !has(self.requests) || !has(self.selector) && has(self.kind) == has(self.resourceName) && (!has(self.kind) || self.kind in [${quoted(WORKLOADS)}])`,
      holds: (binding) => {
        const { kind, resourceName, selector } = binding;
        const namesOneTarget =
          selector === undefined && (kind === undefined) === (resourceName === undefined);
        return (
          !isTelemetry(binding) ||
          (namesOneTarget && (kind === undefined || WORKLOADS.includes(kind)))
        );
      },
      message:
        'must have telemetry of one workload: a Deployment, StatefulSet or DaemonSet by `kind` and `resourceName`, or neither for the workload itself',
    },
  );
};

/** What a rule may read. */
export type Binding = z.output<ReturnType<typeof bindingSchema>>;

/** Tells bindings of one workload apart by what they read, whatever they are called. */
export const bindingKey = ({ name: _, ...what }: Binding): string => JSON.stringify(what);

/** Objects that were read of bindings, by {@link bindingKey}. */
export type BoundObjects = ReadonlyMap<string, Fact<readonly unknown[]>>;

/** What telemetry says of bindings to one workload, by {@link bindingKey}. */
export type BoundTelemetry = ReadonlyMap<string, Fact<Measured>>;
