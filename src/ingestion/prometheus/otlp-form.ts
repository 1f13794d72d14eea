// SPDX-License-Identifier: Apache-2.0
/** Writes scrapes as OTLP requests, so that they pass the same checks as what is sent. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  LABEL_ATTRIBUTE,
  POLLED_ATTRIBUTE,
  REPORTER_ATTRIBUTE,
} from '../../base/domain/telemetry/identity-claim.ts';
import { IGNORED_METRIC } from '../../base/domain/telemetry/ignored-counters.ts';
import { CALL_METRIC } from '../../base/domain/telemetry/metrics.ts';
import { histogramOf } from '../declared/declaration.ts';
import { declaredAttributes, statusOf } from '../declared/labels.ts';
import type { ExportJob } from '../otlp/server/port-messages.ts';
import type { Series } from './growth.ts';
import type { Scrape } from './scrapes.ts';
import {
  type DeclaredRequests,
  isProxySource,
  type Labels,
  type Named,
  namedBy,
  type Requests,
  type Source,
} from './source.ts';

const DELTA = 1;
/** The analysis takes a request in one piece, and OTLP waits meanwhile. */
const RESOURCES_PER_REQUEST = 100;

type Durations = Source & { readonly kind: 'requests' | 'calls' };

/** The metrics of one object. */
interface Resource {
  readonly attributes: Labels;
  readonly metrics: readonly object[];
}

const nano = (ms: UnixMs): string => `${ms}000000`;

const keyValues = (attributes: Labels) =>
  Object.entries(attributes)
    .filter(([, value]) => value !== '')
    .map(([key, stringValue]) => ({ key, value: { stringValue } }));

const STATUS = 'http.response.status_code';

/** ingress-nginx writes `5xx` with `--report-status-classes`. */
const attributeOf = (name: string, value = ''): string =>
  name === STATUS ? value.replace(/xx$/, '00') : value;

const attributesOf = (source: Source, { labels }: Series): Labels =>
  Object.fromEntries(
    Object.entries(source.labels).map(([label, to]) => [to, attributeOf(to, labels[label])]),
  );

const pointOf = ({ fromMs, timeMs }: Scrape, attributes: Labels, rest: object) => ({
  ...(fromMs < timeMs && { startTimeUnixNano: nano(fromMs) }),
  timeUnixNano: nano(timeMs),
  attributes: keyValues(attributes),
  ...rest,
});

/** Scales the buckets to a count, which differs from theirs when failures are taken out or a scrape was read half-way. */
const bucketsOf = ({ values }: Series, count: number) => {
  const bounds = [...values.keys()]
    .filter((part): part is number => Number.isFinite(part))
    .sort((a, b) => a - b);
  const total = values.get(Number.POSITIVE_INFINITY) ?? 0;
  if (bounds.length === 0 || total <= 0) return {};
  let below = 0;
  const bucketCounts = [...bounds, Number.POSITIVE_INFINITY].map((bound) => {
    const upTo = Math.round(count * Math.min(1, (values.get(bound) ?? 0) / total));
    const own = Math.max(0, upTo - below);
    below += own;
    return own;
  });
  return { explicitBounds: bounds, bucketCounts };
};

const durationPoints = (scrape: Scrape, series: Series, attributes: Labels): object[] => {
  const all = Math.round(series.values.get('count') ?? 0);
  const failed = Math.min(all, Math.round(series.values.get('marked') ?? 0));
  const sum = series.values.get('sum') ?? -1;
  const point = (count: number, own: Labels): object[] => {
    const timed = sum >= 0 && { sum: (sum * count) / all };
    return count === 0
      ? []
      : [pointOf(scrape, own, { count, ...timed, ...bucketsOf(series, count) })];
  };
  // Of points with the same attributes only the first would count.
  const failure = { ...attributes, [STATUS]: '', 'error.type': attributes[STATUS] || '_OTHER' };
  return [...point(all - failed, attributes), ...point(failed, failure)];
};

const histogram = (
  name: string,
  { unit }: { readonly unit?: string | undefined },
  dataPoints: readonly object[],
) => ({
  name,
  unit,
  histogram: { aggregationTemporality: DELTA, dataPoints },
});

const resourceOf = (source: Source, scrape: Scrape, named: Named, metrics: object[]): Resource => ({
  attributes: {
    [POLLED_ATTRIBUTE]: source.exporter,
    'k8s.namespace.name': named.namespace,
    [named.kind === 'pod' ? 'k8s.pod.name' : 'service.name']: named.name,
    'k8s.container.name': 'container' in source.labels ? (scrape.labels['container'] ?? '') : '',
    'service.instance.id': scrape.labels['instance'] ?? '',
    ...(scrape.reporter && {
      [REPORTER_ATTRIBUTE]: `${scrape.reporter.namespace}/${scrape.reporter.name}`,
    }),
    ...Object.fromEntries(
      Object.entries(scrape.cluster).map(([label, value]) => [LABEL_ATTRIBUTE + label, value]),
    ),
  },
  metrics,
});

const requests = (source: Requests, scrape: Scrape): object[] => {
  const points = scrape.series.flatMap((each) =>
    durationPoints(scrape, each, attributesOf(source, each)),
  );
  // No request is not the same as no report.
  const idle = scrape.series
    .slice(0, 1)
    .map((each) => pointOf(scrape, attributesOf(source, each), { count: 0 }));
  return [histogram(source.metric, source, points.length > 0 ? points : idle)];
};

const SUM = { aggregationTemporality: DELTA, isMonotonic: true };

/** Leaves out the series that did not grow, except one: no request is not the same as no report. */
const declaredRequests = (source: DeclaredRequests, scrape: Scrape): object[] => {
  const { declaration } = source;
  const { name, type, requests: of } = declaration;
  const counts = ({ labels }: Series): boolean =>
    of !== undefined &&
    statusOf(of, labels) !== '' &&
    declaredAttributes(declaration, labels) !== undefined;
  const points = (part: string, fields: (count: number, series: Series) => object): object[] => {
    const first = scrape.series.find(
      (each) =>
        (each.values.has(part) || (part === 'count' && each.values.size === 0)) && counts(each),
    );
    return scrape.series.flatMap((each) => {
      const count = Math.round(each.values.get(part) ?? 0);
      return count > 0 || each === first
        ? pointOf(scrape, attributesOf(source, each), fields(count, each))
        : [];
    });
  };
  const timed = points(type === 'histogram' ? 'count' : 'timed', (count, each) => {
    const sum = each.values.get('sum') ?? -1;
    return { count, ...(sum >= 0 && { sum }), ...bucketsOf(each, count) };
  });
  const durations =
    timed.length > 0 ? [histogram(histogramOf(declaration) ?? name, declaration, timed)] : [];
  if (type === 'histogram') return durations;
  return [
    ...durations,
    { name, sum: { ...SUM, dataPoints: points('count', (asDouble) => ({ asDouble })) } },
  ];
};

const calls = (source: Source & { kind: 'calls' }, scrape: Scrape): Resource[] => {
  const byPeer = Map.groupBy(scrape.series, ({ labels }) =>
    JSON.stringify(namedBy(source.peer, labels)),
  );
  return [...byPeer.values()].flatMap((all) => {
    const peer = namedBy(source.peer, all[0]?.labels ?? {});
    if (peer === undefined) return [];
    const [caller, callee] = source.isIncoming ? [peer, scrape.subject] : [scrape.subject, peer];
    const to = {
      'callee.kind': callee.kind,
      'callee.namespace': callee.namespace,
      'callee.name': callee.name,
    };
    const points = added(source, all).flatMap((each) =>
      durationPoints(scrape, each, { ...attributesOf(source, each), ...to }),
    );
    if (points.length === 0) return [];
    return resourceOf(source, scrape, caller, [histogram(CALL_METRIC, source, points)]);
  });
};

/** One peer can have several series, such as behind two Services; as points of one series only the first would count. */
const added = (source: Source, all: readonly Series[]): Series[] =>
  [...Map.groupBy(all, (each) => JSON.stringify(attributesOf(source, each))).values()].map(
    (alike) => {
      const values = new Map<string | number, number>();
      for (const [part, value] of alike.flatMap((each) => [...each.values]))
        values.set(part, (values.get(part) ?? 0) + value);
      return { labels: alike[0]?.labels ?? {}, values };
    },
  );

const numbers = (source: Exclude<Source, Durations>, scrape: Scrape): object[] =>
  scrape.series.flatMap((series) => {
    const points = (asDouble: number) => [
      pointOf(scrape, attributesOf(source, series), { asDouble }),
    ];
    if (source.kind === 'share') {
      const [count = 0, marked = 0] = ['count', 'marked'].map((part) => series.values.get(part));
      const dataPoints = points(count > 0 ? Math.min(1, marked / count) : 0);
      return { name: source.metric, gauge: { dataPoints } };
    }
    return [...series.values].map(([part, value]) => {
      const [name, dataPoints] = [source.declaration?.name ?? part, points(value)];
      return source.kind === 'levels'
        ? { name, gauge: { dataPoints } }
        : { name, sum: { ...SUM, dataPoints } };
    });
  });

/** Returns what a scrape says of each object. */
const resourcesOf = (source: Source, scrape: Scrape): readonly Resource[] => {
  if (scrape.fault !== undefined) {
    // The fault of one backend says nothing about the proxy's workload, or about its other backends.
    if (isProxySource(source)) return [];
    const point = pointOf(scrape, { fault: scrape.fault, counts: source.kind }, { asDouble: 1 });
    const metric = { name: IGNORED_METRIC, gauge: { dataPoints: [point] } };
    return [resourceOf(source, scrape, scrape.subject, [metric])];
  }
  if (source.kind === 'calls') return calls(source, scrape);
  if (source.kind !== 'requests')
    return [resourceOf(source, scrape, scrape.subject, numbers(source, scrape))];
  const metrics = 'metric' in source ? requests(source, scrape) : declaredRequests(source, scrape);
  return [resourceOf(source, scrape, scrape.subject, metrics)];
};

function* requestsOf(resources: readonly Resource[]): Generator<string> {
  for (let at = 0; at < resources.length; at += RESOURCES_PER_REQUEST) {
    const resourceMetrics = resources
      .slice(at, at + RESOURCES_PER_REQUEST)
      .map(({ attributes, metrics }) => ({
        resource: { attributes: keyValues(attributes) },
        scopeMetrics: [{ metrics }],
      }));
    yield JSON.stringify({ resourceMetrics });
  }
}

/** Writes OTLP requests in JSON. A request is refused whole, so each has the scrapes of one namespace. */
export function* otlpRequests(source: Source, scrapes: readonly Scrape[]): Generator<string> {
  for (const own of Map.groupBy(scrapes, ({ subject }) => subject.namespace).values())
    yield* requestsOf(own.flatMap((each) => resourcesOf(source, each)));
}

/** Writes the report of the namespaces that have too many series, or nothing if there is none. */
export const limitRequests = (
  source: Source,
  limited: Readonly<Record<'prometheus' | 'buckets', Iterable<string>>>,
  atMs: UnixMs,
): Iterable<string> => {
  const dataPoints = Object.entries(limited).flatMap(([table, namespaces]) =>
    [...namespaces].map((of) => ({
      timeUnixNano: nano(atMs),
      attributes: keyValues({ table, of }),
      asDouble: 1,
    })),
  );
  // With a namespace and no cluster labels, the resource could be taken for one of another cluster.
  const attributes = { [POLLED_ATTRIBUTE]: source.exporter, 'service.name': source.id };
  const metrics = [{ name: IGNORED_METRIC, gauge: { dataPoints } }];
  return requestsOf(dataPoints.length === 0 ? [] : [{ attributes, metrics }]);
};

/** Wraps one of {@link otlpRequests} for the analysis. */
export const exportJobOf = (request: string, receivedAtMs: UnixMs): ExportJob => ({
  signal: 'metrics',
  contentType: 'json',
  encoding: '',
  receivedAtMs,
  isPolled: true,
  body: new TextEncoder().encode(request).buffer,
});
