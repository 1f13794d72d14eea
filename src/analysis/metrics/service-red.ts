// SPDX-License-Identifier: Apache-2.0
/**
 * Totals of the request histograms by service name or by route. The ledger decides which series are requests, and
 * which of those are errors or streams.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Distribution } from '../../base/domain/telemetry/metrics.ts';
import type { DurationQuantiles, MetricRedRow } from '../../base/domain/telemetry/service-graph.ts';
import { Histogram } from '../histograms/histogram.ts';
import { REQUEST_METRICS } from '../requests/definition.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import {
  type EntityKey,
  podUidOfEntity,
  type ServiceName,
  serviceEntity,
  serviceOfEntity,
} from './entity.ts';
import type {
  MetricResult,
  MetricView,
  MetricWindow,
  Selector,
  UnknownReason,
} from './metric-view.ts';

const SERVED = [...REQUEST_METRICS];

export interface RedSources {
  readonly metrics: MetricView;
  readonly requests: Pick<RequestLedger, 'classify'>;
}

/** Rate, errors and duration of one service over a window. */
export interface ServiceRed {
  readonly requests: number;
  readonly perSecond: number;
  /** `null`: its metrics do not report failures. */
  readonly errors: number | null;
  readonly duration: DurationQuantiles;
  /** The number of reporting entities (containers, instances), and how many of them are silent now. */
  readonly entities: number;
  readonly silent: number;
}

interface Sum {
  requests: number;
  perSecond: number;
  errors: number;
  reportsErrors: boolean;
  reporting: number;
  readonly parts: Distribution[];
}

/** Adds up the server metrics of some entities. @param route count only the requests to this route */
export const redOfEntities = (
  sources: RedSources,
  reporters: Iterable<EntityKey>,
  window: MetricWindow,
  route?: string,
): MetricResult<ServiceRed> => {
  const sum: Sum = {
    requests: 0,
    perSecond: 0,
    errors: 0,
    reportsErrors: false,
    reporting: 0,
    parts: [],
  };
  let reason: UnknownReason = 'absent';
  let entities = 0;
  for (const entity of reporters) {
    const answers = SERVED.map(([quantity, routeKey]) => {
      const attributes = route === undefined ? {} : { [routeKey]: route };
      return addEntity(sources, { entity, quantity, attributes }, window, sum);
    });
    const reported = answers.filter((answer) => answer !== 'absent');
    if (reported.length === 0) continue;
    entities += 1;
    if (reported.includes(null)) sum.reporting += 1;
    else reason = reported[0] ?? reason;
  }
  if (sum.reporting === 0) return { known: false, reason };
  return {
    known: true,
    requests: sum.requests,
    perSecond: sum.perSecond,
    errors: sum.reportsErrors ? sum.errors : null,
    duration: Histogram.of(sum.parts).durations(),
    entities,
    silent: entities - sum.reporting,
  };
};

const MS_PER_SECOND = 1_000;

/** Finds the service whose spans come from a pod; `null`: none, or several. */
export type ServiceOfPod = (podUid: string) => ServiceName | null;

/** Returns the totals of every service with request metrics, or of one by name, the busiest first. */
export const redByMetrics = (
  sources: RedSources,
  range: {
    readonly sinceMs: UnixMs;
    readonly untilMs: UnixMs;
    readonly limit: number;
    readonly service: string | null;
  },
  serviceOfPod: ServiceOfPod = () => null,
): readonly MetricRedRow[] => {
  const window = { fromMs: range.sinceMs, toMs: range.untilMs };
  const rows: MetricRedRow[] = [];
  for (const { service, entities: reporting } of reportersByService(
    sources.metrics,
    serviceOfPod,
  )) {
    if (range.service !== null && range.service !== service.name) continue;
    const red = redOfEntities(sources, reporting, window);
    if (!red.known) continue;
    const { requests, perSecond, errors, duration, entities, silent } = red;
    rows.push({ service, requests, perSecond, errors, duration, reporters: entities, silent });
  }
  return rows.sort((a, b) => b.requests - a.requests).slice(0, range.limit);
};

interface Reporters {
  readonly service: ServiceName;
  readonly entities: EntityKey[];
}

/**
 * Groups the entities with request metrics, each under only one service: a scraped application has the name of the
 * scrape job in those series, and its own name in the telemetry that it sends.
 */
const reportersByService = (view: MetricView, serviceOfPod: ServiceOfPod): Iterable<Reporters> => {
  const serving = [...view.entities()].filter((entity) =>
    SERVED.some(([quantity]) => view.series({ entity, quantity }).length > 0),
  );
  const perPod = Map.groupBy(serving, podUidOfEntity);
  const found = new Map<string, Reporters>();
  for (const entity of serving) {
    const podUid = podUidOfEntity(entity);
    // A sidecar proxy counts the same requests as the application, so they are kept apart.
    const isAlone = podUid !== null && perPod.get(podUid)?.length === 1;
    const traced = isAlone ? serviceOfPod(podUid) : null;
    const name = traced === null ? view.serviceOf(entity) : serviceEntity(traced);
    if (name === null) continue;
    const known = found.get(name);
    if (known !== undefined) known.entities.push(entity);
    else found.set(name, { service: serviceOfEntity(name), entities: [entity] });
  }
  return found.values();
};

/** Adds one quantity of one entity to `sum`. Returns why it is unknown; `null`: it was added. */
const addEntity = (
  { metrics, requests }: RedSources,
  selector: Selector,
  window: MetricWindow,
  sum: Sum,
): UnknownReason | null => {
  const rate = metrics.rate(selector, window);
  if (!rate.known) return rate.reason;
  const podUid = podUidOfEntity(selector.entity);
  for (const { attributes, count, parts } of metrics.counts(selector, window)) {
    const own = parts();
    const seconds = own.reduce((all, part) => all + (part.sum ?? 0), 0);
    const series = { quantity: selector.quantity, attributes };
    const { kind, isError } = requests.classify(
      { series, distribution: { count, sum: seconds } },
      podUid,
    );
    sum.reportsErrors ||= isError !== null;
    if (kind === 'probe') continue;
    sum.requests += count;
    sum.perSecond += count / (rate.coveredMs / MS_PER_SECOND);
    if (isError === true) sum.errors += count;
    if (kind === 'work') sum.parts.push(...own);
  }
  return null;
};
