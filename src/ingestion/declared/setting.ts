// SPDX-License-Identifier: Apache-2.0
/** Reads the chart value `declaredMetrics`. charts/homeostat/values.schema.json repeats the rules that it can express. */
import { z } from 'zod';
import { metricName } from '../otlp/semantics/metrics/metric-names.ts';
import { literally } from '../prometheus/promql.ts';
import { isFixedMetric } from '../prometheus/sources.ts';
import { NOT_OUTGOING, ROUTE_LABELS } from './built-in.ts';
import { type Declaration, exportedOr, type Matcher, namesOf } from './declaration.ts';

/** Each costs a query at every poll. */
const MAX_DECLARED = 50;
const MAX_LABELS = 8;
const METRIC = /^[a-zA-Z_][\w:]{0,119}$/;
const CLIENT_METRIC_NAME =
  /(?:http|rpc|rest)_?client|client_(?:http|api|request|response|handl|call)|(?:^|_)(?:outbound|outgoing|egress|upstream)_/i;

const label = z.string().regex(/^(?!__|le$)[a-zA-Z_]\w{0,62}$/, 'must be the name of a label');

const fieldsSchema = z.strictObject({
  type: z.enum(['counter', 'histogram', 'gauge']),
  statusLabel: label.optional(),
  protocol: z.enum(['http', 'grpc']).optional(),
  routeLabel: label.optional(),
  durations: z.string().regex(METRIC, 'must be the name of a histogram').optional(),
  unit: z.enum(['s', 'ms']).optional(),
  matchLabels: z.record(label, z.string().max(63)).optional(),
  labels: z.array(label).max(MAX_LABELS).optional(),
  namespaceLabel: label.optional(),
  podLabel: label.optional(),
  serviceLabel: label.optional(),
});
type Fields = z.infer<typeof fieldsSchema>;

type Rule = readonly [isBroken: unknown, message: string];

const fieldRules = (fields: Fields): readonly Rule[] => {
  const { type, statusLabel, durations, podLabel, serviceLabel } = fields;
  return [
    [
      type === 'histogram' && !statusLabel,
      'a histogram needs statusLabel. If it has no status, name it in durations of the counter that has one',
    ],
    [type === 'gauge' && statusLabel, 'a gauge cannot count requests: remove statusLabel'],
    [durations && type !== 'counter', 'only a counter can have durations'],
    ...(['protocol', 'routeLabel', 'durations', 'serviceLabel'] as const).map(
      (field): Rule => [fields[field] && !statusLabel, `${field} needs statusLabel`],
    ),
    [fields.labels && statusLabel, 'labels cannot be combined with statusLabel'],
    [podLabel && serviceLabel, 'set podLabel or serviceLabel, not both'],
    [
      fields.namespaceLabel && !podLabel && !serviceLabel,
      'namespaceLabel needs podLabel or serviceLabel',
    ],
    [
      Object.keys(fields.matchLabels ?? {}).length > MAX_LABELS,
      `matchLabels may have ${MAX_LABELS} labels`,
    ],
  ];
};

/** The unit that the name of a histogram states. */
export const unitInName = (name: string): Fields['unit'] => {
  if (name.endsWith('_seconds')) return 's';
  return /_(?:ms|milliseconds)$/.test(name) ? 'ms' : undefined;
};

const nameRules = (name: string, fields: Fields): readonly Rule[] => {
  const { type, unit, durations = '' } = fields;
  const histogram = type === 'histogram' ? name : durations;
  const isOwn = fields.statusLabel && !fields.serviceLabel;
  return [
    [!METRIC.test(name), 'must be the name of a Prometheus metric, without labels or functions'],
    [histogram && !unit, 'a histogram needs unit: s or ms'],
    [!histogram && unit, 'only a histogram has a unit'],
    [
      unit && (unitInName(histogram) ?? unit) !== unit,
      `unit ${unit} contradicts the name ${histogram}`,
    ],
    [
      /_(?:bucket|count|sum|total)$/.test(histogram),
      'name the histogram without _bucket, _count, _sum or _total',
    ],
    ...[name, durations].filter(Boolean).flatMap((each): Rule[] => [
      [metricName(each) || isFixedMetric(each), `${each} is already read: remove the declaration`],
      [
        isOwn && CLIENT_METRIC_NAME.test(each),
        `${each} counts requests that a pod sends, not those that it serves: set serviceLabel to the label that names the callee`,
      ],
    ]),
  ];
};

const declarationOf = (name: string, fields: Fields): Declaration => {
  const { type, unit, durations, labels, statusLabel, routeLabel, podLabel, serviceLabel } = fields;
  const { protocol = 'http', namespaceLabel = 'namespace', matchLabels = {} } = fields;
  const describesOtherPods = (podLabel ?? serviceLabel) !== undefined;
  const usualRoute = protocol === 'grpc' ? ['grpc_method'] : ROUTE_LABELS;
  return {
    name,
    type,
    unit,
    durations,
    labels,
    exporter: `declared ${name}`,
    where: Object.entries(matchLabels).map(
      ([key, value]): Matcher => [key, '=~', literally(value)],
    ),
    ...(describesOtherPods && { namespace: exportedOr(namespaceLabel) }),
    ...(podLabel && { pod: exportedOr(podLabel) }),
    ...(statusLabel && {
      requests: {
        protocol,
        status: [statusLabel],
        route: routeLabel ? exportedOr(routeLabel) : usualRoute,
        takesWords: true,
        ...(serviceLabel ? { backend: exportedOr(serviceLabel) } : { served: NOT_OUTGOING }),
      },
    }),
  };
};

/** Takes fields by the name of their metric. Each problem begins with that name. */
export const readDeclarations = (
  value: unknown,
): { declarations: Declaration[]; problems: string[] } => {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return {
      declarations: [],
      problems: ['must be an object with the name of each metric as a key'],
    };
  // Helm removes a value by setting it to null.
  const entries = Object.entries(value).filter(([, fields]) => fields !== null);
  const declarations: Declaration[] = [];
  const problems = entries.flatMap(([name, raw]) => {
    const { data, error } = fieldsSchema.safeParse(raw);
    if (error)
      return error.issues.map(({ path, message }) => `${[name, ...path].join('.')}: ${message}`);
    declarations.push(declarationOf(name, data));
    return [...fieldRules(data), ...nameRules(name, data)].flatMap(([isBroken, message]) =>
      isBroken ? `${name}: ${message}` : [],
    );
  });
  const names = declarations.flatMap(namesOf);
  for (const name of names.filter((each, at) => names.indexOf(each) < at))
    problems.push(`${name}: is declared twice`);
  if (entries.length > MAX_DECLARED)
    problems.push(`at most ${MAX_DECLARED} metrics can be declared`);
  return { declarations, problems };
};

const jsonOf = (text: string): unknown => {
  try {
    return JSON.parse(text || '{}');
  } catch {
    return null;
  }
};

/** The same as JSON, or empty. */
export const declaredMetrics = z.string().transform((text, context) => {
  const { declarations, problems } = readDeclarations(jsonOf(text));
  for (const message of problems) context.addIssue({ code: 'custom', message });
  return declarations;
});
