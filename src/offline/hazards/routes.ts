// SPDX-License-Identifier: Apache-2.0
/**
 * Learns from healthy traces what the requests of each route hold while they wait for more.
 *
 * Connections and locks are those of one workload. Workers are followed along synchronous calls through all
 * workloads, since a cycle of calls can only be seen as a whole.
 */
import type {
  DatabaseUse,
  TracedCall,
  TracedRequest,
} from '../../base/domain/messages/traced-requests.ts';
import { type Bounds, DatabaseWaits, secondConnections } from './database-waits.ts';
import { type Resource, type Route, type Wait, without } from './resource.ts';
import type { RequestSample } from './sample.ts';

/** The routes that matter to a workload. */
export interface LearnedRoutes {
  readonly routes: readonly Route[];
  /** Healthy requests that were followed. */
  readonly requests: number;
  /** Those that failed or are incomplete. */
  readonly skipped: number;
  /** Those with too many calls or locks to follow. */
  readonly oversized: number;
  /** `null`: the workload uses no database. */
  readonly bounds: Bounds | null;
  readonly showsAcquisitions: boolean;
  /** Routes that take another connection, while the spans do not show whether the first was returned. */
  readonly unclear: readonly string[];
}

/** A request with those that it waited for. */
interface Tree {
  readonly request: TracedRequest;
  readonly callees: Map<TracedCall, Tree>;
}

const LIMITS = { requests: 256, locks: 32 } as const;
/** Node.js rounds the start of a span down to a millisecond. */
const ROUNDING_MS = 2;
/** Under load another thread may take a returned connection first, so a few second validations prove nothing. */
const INFERENCE = { minRequests: 3, minShare: 0.25 } as const;
/** Their servers usually have a fixed number of threads or processes. An event loop has no such limit. */
const WITH_WORKERS = new Set(['java', 'python', 'ruby', 'php']);

const isUse = (step: DatabaseUse | TracedCall): step is DatabaseUse => step.kind !== 'call';
const isBound = ({ kind }: DatabaseUse | TracedCall): boolean => kind === 'begin' || kind === 'end';

/** The spans of an ORM or a data source name no database, and may repeat those of the driver. */
const withDatabases = (steps: TracedRequest['steps']): TracedRequest['steps'] => {
  const named = steps.filter(isUse).filter(({ database }) => database !== '');
  return steps.flatMap((step): TracedRequest['steps'] => {
    if (step.kind === 'call' || step.database !== '') return [step];
    if (isBound(step) && named.some(({ kind }) => kind === step.kind)) return [];
    const near =
      step.kind === 'end'
        ? named.findLast(({ startMs }) => startMs <= step.endMs)
        : named.find(({ startMs }) => startMs >= step.startMs);
    return [{ ...step, database: near?.database ?? '' }];
  });
};

/** Links the requests of a trace. A call that outlasts its request was not waited for. */
const treesOf = (trace: readonly TracedRequest[]): readonly Tree[] => {
  const trees = trace.map((request): Tree => ({ request, callees: new Map() }));
  const servers = trees.filter(({ request }) => request.isServer);
  const byParent = new Map(servers.map((tree) => [tree.request.parentId, tree]));
  for (const { request, callees } of trees) {
    for (const step of request.steps) {
      if (step.kind !== 'call' || step.endMs > request.endMs + ROUNDING_MS) continue;
      const callee = byParent.get(step.spanId);
      if (callee !== undefined) callees.set(step, callee);
      // One caller each: then forged ids can form a ring, but nothing outside the ring leads into it.
      byParent.delete(step.spanId);
    }
  }
  return trees;
};

const below = ({ callees }: Tree): readonly Tree[] => {
  const found = new Set(callees.values());
  for (const tree of found) {
    if (found.size > LIMITS.requests) break;
    for (const callee of tree.callees.values()) found.add(callee);
  }
  return [...found];
};

const requestsIn = (tree: Tree): readonly TracedRequest[] =>
  [tree, ...below(tree)].map(({ request }) => request);

const isOversized = (tree: Tree): boolean => {
  const requests = requestsIn(tree);
  const locks = requests.flatMap(({ steps }) => steps.filter(isUse).map((use) => use.locks));
  return requests.length > LIMITS.requests || new Set(locks).size > LIMITS.locks;
};

/** Puts a wait before each one that holds something whose acquisition has no span. */
const completed = (waits: readonly Wait[]): readonly Wait[] =>
  waits.flatMap((wait, index) => {
    const before = waits[index - 1];
    const unseen = without(wait.holds, before === undefined ? [] : [...before.holds, before.wants]);
    const added = unseen.map(
      (wants, at): Wait => ({
        holds: without(wait.holds, unseen.slice(at)),
        wants,
        evidence: 'observed',
      }),
    );
    return [...added, wait].map((each) => ({ ...each, holds: each.holds.toSorted() }));
  });

interface Rules {
  readonly workload: string;
  readonly bounds: Bounds;
  readonly isHikari: boolean;
  readonly holdsWorker: (request: TracedRequest) => boolean;
}

const waitsOf = ({ request, callees }: Tree, outer: readonly Resource[], rules: Rules): Wait[] => {
  const worker: Resource[] = rules.holdsWorker(request) ? [`workers ${request.workload}`] : [];
  const held = [...outer, ...worker];
  const waits = worker.map((wants): Wait => ({ holds: outer, wants, evidence: 'observed' }));
  const steps =
    request.workload === rules.workload ? withDatabases(request.steps) : [...callees.keys()];
  const uses = steps.filter(isUse);
  const second = secondConnections(rules.isHikari ? uses : []);
  const database = new DatabaseWaits(uses, rules.bounds, second);
  for (const step of steps) {
    const wait = isUse(step) ? database.pass(step) : undefined;
    if (wait !== undefined) waits.push({ ...wait, holds: [...held, ...wait.holds] });
    const callee = isUse(step) ? undefined : callees.get(step);
    if (callee !== undefined)
      waits.push(...waitsOf(callee, [...held, ...database.heldDuring(step)], rules));
  }
  return waits;
};

const stepsOf = (trees: readonly Tree[], rules: Rules): Route['steps'] => {
  const all = trees.map((tree) => completed(waitsOf(tree, [], rules)));
  const inferred = all.filter((waits) => waits.some(({ evidence }) => evidence === 'inferred'));
  const isRare = inferred.length < Math.max(INFERENCE.minRequests, INFERENCE.minShare * all.length);
  if (inferred.length > 0 && isRare) return stepsOf(trees, { ...rules, isHikari: false });
  const steps = all.flatMap((waits) =>
    waits.map((from, index) => {
      const next = waits[index + 1];
      return [from, next?.holds.length ? next : null] as const;
    }),
  );
  return [...new Map(steps.map((step) => [JSON.stringify(step), step])).values()];
};

/** The outermost requests that can be on a cycle with the workload: its own, and those of the workloads that it calls. */
const entriesOf = (trees: readonly Tree[], { workload, holdsWorker }: Rules): readonly Tree[] => {
  const isOwn = ({ request }: Tree): boolean => request.workload === workload;
  const called = new Set(
    trees.filter(isOwn).flatMap((tree) => requestsIn(tree).map((each) => each.workload)),
  );
  const entries = trees.filter(
    (tree) =>
      isOwn(tree) ||
      (holdsWorker(tree.request) && called.has(tree.request.workload) && below(tree).some(isOwn)),
  );
  const inner = new Set(entries.flatMap(below));
  return entries.filter((tree) => !inner.has(tree));
};

const acquiresAgain = ({ steps }: TracedRequest): boolean => {
  const marks = withDatabases(steps)
    .filter(isUse)
    .filter(({ kind }) => kind === 'acquire' || kind === 'end');
  return marks.some(
    ({ kind, database }, at) =>
      kind === 'acquire' && marks[at - 1]?.kind === kind && marks[at - 1]?.database === database,
  );
};

/** @param hasWorkers the workload has a fixed number of workers, whatever its language */
export const learnRoutes = (
  {
    traces,
    workload,
    languages,
    isHikari,
  }: Pick<RequestSample, 'traces' | 'workload' | 'languages' | 'isHikari'>,
  hasWorkers = false,
): LearnedRoutes => {
  const own = traces.flat().filter((request) => request.workload === workload);
  const uses = own.flatMap(({ steps }) => steps.filter(isUse));
  // An ORM's commit says nothing about the statements that bypass the ORM.
  const sent = new Set(uses.flatMap(({ kind, database }) => (database === '' ? [] : kind)));
  const bounds = sent.has('begin') ? 'all' : sent.has('end') ? 'ends' : 'none';
  const holdsWorker = (request: TracedRequest): boolean =>
    request.isServer &&
    ((hasWorkers && request.workload === workload) ||
      (languages.get(request.workload) ?? []).some((each) => WITH_WORKERS.has(each)));
  const rules = { workload, bounds, isHikari, holdsWorker } as const;
  const entries = entriesOf(traces.flatMap(treesOf), rules);
  const sized = entries.filter((tree) => !isOversized(tree));
  const healthy = sized.filter((tree) => requestsIn(tree).every(({ isHealthy }) => isHealthy));
  const byRoute = Map.groupBy(healthy, ({ request }) =>
    request.workload === workload ? request.route : `${request.route} of ${request.workload}`,
  );
  const unclear =
    bounds === 'all' ? [] : own.filter((each) => each.isHealthy && acquiresAgain(each));
  return {
    routes: [...byRoute]
      .map(([name, trees]) => ({ name, requests: trees.length, steps: stepsOf(trees, rules) }))
      .sort((a, b) => (a.name < b.name ? -1 : 1)),
    requests: healthy.length,
    skipped: sized.length - healthy.length,
    oversized: entries.length - sized.length,
    bounds: uses.length > 0 ? bounds : null,
    showsAcquisitions: uses.some(({ kind }) => kind === 'acquire'),
    unclear: [...new Set(unclear.map(({ route }) => route))].sort(),
  };
};
