// SPDX-License-Identifier: Apache-2.0
/**
 * The routes of the shared console. A caller gets the data of the namespaces in which they may list Incidents, and
 * nothing of the others: no name, no count, and not whether one exists.
 */

import type { Fact } from '../../base/domain/actions/fact.ts';
import type {
  Analysis,
  AnalysisAnswer,
  AnalysisQuery,
} from '../../base/domain/messages/analysis.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import { serviceIn } from '../../base/domain/telemetry/service-graph.ts';
import { differencesOf } from '../../control/healing/actions/undo/revert/difference.ts';
import type { ValueStore } from '../../control/healing/actions/undo/revert/value-store.ts';
import type { EventMemory } from '../../kubernetes/cache/event-memory.ts';
import { serveHistory } from '../serve/history.ts';
import { json, type Page, text } from '../serve/page.ts';
import type { ScalingHistory } from '../serve/scaling-history.ts';
import { serveSeries } from '../serve/series.ts';
import { serveTelemetry } from '../serve/telemetry.ts';
import { type Caller, Refusal } from './access-reviews.ts';

/** What the routes read. */
export interface RouteSources {
  readonly analysis: Pick<Analysis, 'query'>;
  readonly scaling: ScalingHistory;
  readonly memory: EventMemory;
  readonly clock: Clock;
  /** `shard` is empty without shards; `hasLeader` is `null` if the Lease cannot be read. */
  status(): { readonly shard: string; readonly hasLeader: boolean | null };
  /** Reads the values of the reverts. */
  reverts?(): Promise<Fact<ValueStore | null>>;
  /** The namespaces that this replica watches. */
  namespaces(): readonly string[];
}

const ONE_NAMESPACE =
  /^\/namespaces\/([a-z0-9][-a-z0-9]{0,62})\/(coverage|graph|series|history|revert)$/;
/** The lists of all workloads are computed once for all callers in this time. */
const SHARED_MS = 2_000;

const NOT_FOUND = text(
  404,
  'served here: /status /namespaces /coverage /graph /namespaces/NAME/{coverage,graph,series,history,revert}\n',
);

type Query = Analysis['query'];
type TelemetryRoute = 'coverage' | 'graph';

export class NamespacePages {
  readonly #sources: RouteSources;
  readonly #shared: ReadCache;

  constructor(sources: RouteSources) {
    this.#sources = sources;
    this.#shared = new ReadCache(sources.clock);
  }

  /** @throws Refusal */
  async serve(url: URL, caller: Caller): Promise<Page> {
    const sources = this.#sources;
    const { pathname } = url;
    if (pathname === '/status') return json(200, sources.status());
    if (pathname === '/namespaces') {
      const namespaces = (await caller.among(sources.namespaces())).toSorted();
      return json(200, { isAll: caller.mayReadAll, namespaces });
    }
    if (pathname === '/coverage' || pathname === '/graph') {
      const readable = caller.mayReadAll ? null : await caller.among(sources.namespaces());
      return this.#telemetry(pathname.slice(1) as TelemetryRoute, url, readable);
    }
    const [, namespace, route] = ONE_NAMESPACE.exec(pathname) ?? [];
    if (namespace === undefined) return NOT_FOUND;
    if (!(await caller.mayRead(namespace)))
      throw new Refusal(403, `you may not list Incidents in namespace ${namespace}`);
    if (!sources.namespaces().includes(namespace))
      return text(421, `this replica does not watch namespace ${namespace}\n`);
    if (route === 'revert') return this.#revert(namespace, url, caller);
    const own = new URL(url);
    own.searchParams.set('namespace', namespace);
    if (route === 'series') return serveSeries(sources, own, sources.clock.wallMs());
    if (route !== 'history') return this.#telemetry(route as TelemetryRoute, own, [namespace]);
    // The time of the last Event that was dropped may be that of another namespace's.
    const find: EventMemory['find'] = (query) => sources.memory.find(query);
    return serveHistory({ find, forgottenUntilMs: null }, own);
  }

  async #revert(namespace: string, { searchParams }: URL, caller: Caller): Promise<Page> {
    // Callers must not use up the operator's own budget of requests.
    const store = await this.#shared.throttle('reverts', SHARED_MS, async () =>
      this.#sources.reverts?.(),
    );
    if (store?.kind === 'unknown') return text(503, 'the operator cannot read its Secret\n');
    const entry = store?.value?.get({ namespace, name: searchParams.get('name') ?? '' });
    return entry === undefined
      ? text(404, 'no values are stored for a revert of that name\n')
      : json(200, { objects: await differencesOf(entry.edits, caller.mayGet) });
  }

  /** @param namespaces `null`: all */
  async #telemetry(
    route: TelemetryRoute,
    { search }: URL,
    namespaces: readonly string[] | null,
  ): Promise<Page> {
    const { analysis, clock } = this.#sources;
    const url = new URL(`/telemetry/${route}${search}`, 'https://localhost');
    const view = namespaces === null ? analysis : { query: this.#within(namespaces) };
    return (await serveTelemetry(view, url, clock.wallMs())) ?? NOT_FOUND;
  }

  /** The analysis as if it had only these namespaces, so limits and totals count nothing else. Other queries fail. */
  #within(namespaces: readonly string[]): Query {
    const { analysis, clock } = this.#sources;
    const names = new Set(namespaces);
    const isOwn = ({ workload }: { readonly workload: { readonly namespace: string } }) =>
      names.has(workload.namespace);
    const all = <Kind extends 'watched-coverage' | 'service-workloads'>(kind: Kind) =>
      this.#shared.throttle(kind, SHARED_MS, () =>
        analysis.query<Kind>({ kind, nowMs: clock.wallMs() } as AnalysisQuery<Kind>),
      );
    const answer = async (query: AnalysisQuery): Promise<AnalysisAnswer> => {
      const { kind } = query;
      if (kind === 'graph') return analysis.query<'graph'>({ ...query, namespaces });
      if (kind === 'watched-coverage')
        return { kind, workloads: (await all(kind)).workloads.filter(isOwn) };
      if (kind !== 'service-workloads') throw new Error(`${kind} is not served for a namespace`);
      const workloads = (await all(kind)).workloads.filter(isOwn).map(({ service, workload }) => ({
        service: serviceIn(workload.namespace, service),
        workload,
      }));
      return { kind, workloads };
    };
    return answer as Query;
  }
}
