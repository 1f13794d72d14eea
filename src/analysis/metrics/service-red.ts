// SPDX-License-Identifier: Apache-2.0
/**
 * Totals of the request histograms by service name or by route. The ledger decides which series are requests, and
 * which of those are errors or streams.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Distribution } from '../../base/domain/metrics.ts';
import type { DurationQuantiles, MetricRedRow } from '../../base/domain/service-graph.ts';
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
import type { MetricView, Reading, Selector, UnknownReason, Window } from './metric-view.ts';

const SERVED = [...REQUEST_METRICS];

/** Where the totals are read. */
export interface RedSources {
  readonly metrics: MetricView;
  readonly requests: Pick<RequestLedger, 'classify'>;
}

/** RED of one service over a window. */
export interface ServiceRed {
  readonly requests: number;
  readonly perSecond: number;
  /** `null`: nothing in its metrics tells of failures. */
  readonly errors: number | null;
  readonly duration: DurationQuantiles;
  /** Entities (containers, instances) that report, and those of them that are silent now. */
  readonly entities: number;
  readonly silent: number;
}

interface Sum {
  requests: number;
  perSecond: number;
  errors: number;
  tellsErrors: boolean;
  reporting: number;
  readonly parts: Distribution[];
}

/** Sums up what the server metrics of some entities say. @param route only of requests to this one */
export const redOfEntities = (
  sources: RedSources,
  reporters: Iterable<EntityKey>,
  window: Window,
  route?: string,
): Reading<ServiceRed> => {
  const sum: Sum = {
    requests: 0,
    perSecond: 0,
    errors: 0,
    tellsErrors: false,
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
    const told = answers.filter((answer) => answer !== 'absent');
    if (told.length === 0) continue;
    entities += 1;
    if (told.includes(null)) sum.reporting += 1;
    else reason = told[0] ?? reason;
  }
  if (sum.reporting === 0) return { known: false, reason };
  return {
    known: true,
    requests: sum.requests,
    perSecond: sum.perSecond,
    errors: sum.tellsErrors ? sum.errors : null,
    duration: Histogram.of(sum.parts).durations(),
    entities,
    silent: entities - sum.reporting,
  };
};

const MS_PER_SECOND = 1_000;

/** Finds the service whose spans come from a pod; `null`: none, or several. */
export type SpokenFor = (podUid: string) => ServiceName | null;

/** Tells RED of all services, or of one by name, whose metrics say it; those with the most requests first. */
export const redByMetrics = (
  sources: RedSources,
  range: {
    readonly sinceMs: UnixMs;
    readonly untilMs: UnixMs;
    readonly limit: number;
    readonly service: string | null;
  },
  spokenFor: SpokenFor = () => null,
): readonly MetricRedRow[] => {
  const window = { fromMs: range.sinceMs, toMs: range.untilMs };
  const rows: MetricRedRow[] = [];
  for (const { service, entities: reporting } of reportersByService(sources.metrics, spokenFor)) {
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
 * The entities whose metrics tell requests, each under one service only: a program that is scraped has
 * the name of the scrape job there, and its own in what it sends itself.
 */
const reportersByService = (view: MetricView, spokenFor: SpokenFor): Iterable<Reporters> => {
  const serving = [...view.entities()].filter((entity) =>
    SERVED.some(([quantity]) => view.series({ entity, quantity }).length > 0),
  );
  const perPod = Map.groupBy(serving, podUidOfEntity);
  const found = new Map<string, Reporters>();
  for (const entity of serving) {
    const podUid = podUidOfEntity(entity);
    // A proxy beside the program counts the same requests: they stay apart.
    const isAlone = podUid !== null && perPod.get(podUid)?.length === 1;
    const spoken = isAlone ? spokenFor(podUid) : null;
    const name = spoken === null ? view.serviceOf(entity) : serviceEntity(spoken);
    if (name === null) continue;
    const known = found.get(name);
    if (known !== undefined) known.entities.push(entity);
    else found.set(name, { service: serviceOfEntity(name), entities: [entity] });
  }
  return found.values();
};

/** Adds one quantity of one entity; gives why it says nothing, or `null` when it does. */
const addEntity = (
  { metrics, requests }: RedSources,
  selector: Selector,
  window: Window,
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
    sum.tellsErrors ||= isError !== null;
    if (kind === 'probe') continue;
    sum.requests += count;
    sum.perSecond += count / (rate.coveredMs / MS_PER_SECOND);
    if (isError === true) sum.errors += count;
    if (kind === 'work') sum.parts.push(...own);
  }
  return null;
};
