// SPDX-License-Identifier: Apache-2.0
/** Reads a cluster for the console, with the user's own credentials. */

import type { IncidentInvestigation } from '../../api/incident-investigation.ts';
import type { ObjectDifference } from '../../base/domain/actions/revert.ts';
import type { Series, SeriesQuery } from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import type { WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import type { Missing, ObjectId, Part, Permission, WorkloadId } from '../../console/model/parts.ts';
import type { PodsView } from '../../console/model/pods.ts';
import type { SessionView } from '../../console/model/session.ts';
import {
  type Access,
  type ConsoleSettings,
  type GraphAnswer,
  type ListName,
  MAP_WINDOW_MS,
  type Reader,
  type WithGap,
} from '../../console/reader.ts';
import { mapPart, missingIn } from '../../console/views/parts.ts';
import { caseFileText } from '../../control/investigator/case-file/text.ts';
import { BUILT_IN, type KubeObject, type ResourceType } from '../../kubernetes/client/resource.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { type Cluster, isAllowed, whoAmI } from '../cluster.ts';
import { Failure } from '../exit.ts';
import { gatherWhy } from '../gather-why.ts';
import { findOnlyWatched } from '../only-watched.ts';
import { readCaseFile } from '../read-case-file.ts';
import { LISTED, workloadNotFound, workloadTypeOf } from './kinds.ts';
import type { OperatorLink, Presence } from './operator-link.ts';
import { bindCommand, type Caller, explainFailure, grantCommand } from './remedies.ts';
import type { WatchedLists } from './watched-lists.ts';
import { POD_LOGS, readPodRows, readPods, readPodTotals, readWholeLine } from './workload-pods.ts';

/** How long a result is reused. Pages fetch again every five seconds, and should get a new one then. */
const KEEP_MS = {
  data: 3_000,
  pods: 8_000,
  podTotals: 20_000,
  timeline: 12_000,
  permissions: 30_000,
} as const;
/** A screen does not wait longer to learn that the API server is unreachable. */
const PROBE_MS = 4_000;
const MAX_ROWS = 5_000;

/** What all readers of one console share. */
export interface LiveParts {
  readonly cluster: Cluster;
  readonly settings: ConsoleSettings;
  readonly operator: OperatorLink;
  readonly lists: Pick<WatchedLists, 'watched' | 'list'>;
  readonly identify?: (() => Promise<string>) | undefined;
  readonly recent: ReadCache;
}

/** The cluster at the time of one request. */
export class LiveReader implements Reader {
  readonly nowMs: UnixMs = systemClock.wallMs();
  readonly #parts: LiveParts;
  readonly #caller: Caller;

  constructor(parts: LiveParts) {
    this.#parts = parts;
    const { program, isShared } = parts.settings;
    this.#caller = { program, server: parts.cluster.server, isShared };
  }

  async source(): Promise<SessionView['source']> {
    const { context, server } = this.#parts.cluster;
    const [user, { value, missing }] = await Promise.all([this.#user(), this.#operator()]);
    const unknown = { health: 'unknown', text: 'Unknown', detail: missing?.message ?? '' } as const;
    return { kind: 'cluster', context, server, user, operator: value?.badge ?? unknown };
  }

  async problems(): Promise<readonly Missing[]> {
    const operator = await this.#operator();
    return operator.value?.problems ?? missingIn(operator);
  }

  async list(kind: ListName): Promise<Part<readonly KubeObject[]>> {
    const { lists, settings } = this.#parts;
    const watched = await lists.watched(kind);
    if (watched !== null) return { value: watched };
    const type = LISTED[kind];
    const namespace = type.namespaced ? (settings.scope ?? '') : '';
    const listed = await this.#read(kind, `${type.kind} objects`, () => lists.list(kind), {
      grant: (user) => this.#grant({ verbs: 'get,list,watch', type, namespace }, user),
    });
    return kind === 'namespaces' && listed.missing ? this.#ownNamespace(listed) : listed;
  }

  async coverage(): ReturnType<Reader['coverage']> {
    type Page = { workloads: WatchedCoverage[]; omitted: number } & WithGap;
    const path = `/telemetry/coverage?limit=${MAX_ROWS}`;
    const page = await this.#query<Page>('the health of workloads', path, 'workloads');
    return mapPart(page, ({ workloads, ...rest }) => ({ rows: workloads, ...rest }));
  }

  graph(): Promise<Part<GraphAnswer>> {
    const path = `/telemetry/graph?window=${MAP_WINDOW_MS}ms&limit=${MAX_ROWS}`;
    return this.#query('the service graph', path, 'edges');
  }

  series({ workload, fromMs, stepMs, points, podUids }: SeriesQuery): Promise<Part<Series>> {
    const params = { ...workload, fromMs, stepMs, points, ...(podUids && { podUids }) };
    const query = new URLSearchParams(
      Object.entries(params).map(([name, value]): [string, string] => [name, String(value)]),
    );
    return this.#query('time series', `/series?${query}`, 'lines');
  }

  async why(workload: WorkloadId): ReturnType<Reader['why']> {
    const { cluster, settings } = this.#parts;
    const { namespace, kind, name } = workload;
    const type = workloadTypeOf(workload);
    const found = await this.#read(
      `why ${namespace}/${kind}/${name}`,
      'the timeline',
      async () => {
        const object = type && (await cluster.get(type, { namespace, name }));
        const known = object
          ? { type, object }
          : await findOnlyWatched(cluster.in(namespace), `${kind}/${name}`);
        if (!known) return null;
        const history = async (path: string) => {
          const { value, missing } = await this.#query('the history of Events', path, 'events');
          return { pages: [value], problem: missing?.message.replace(/\.$/, '') ?? '' };
        };
        const place = { operator: settings.operatorNamespace, nowMs: this.nowMs, history };
        return gatherWhy(cluster.in(namespace), known, place);
      },
      { keepMs: KEEP_MS.timeline },
    );
    if (found.value === null) return workloadNotFound(workload);
    if (found.missing) return found;
    const missing = found.value.missing.map(
      (problem): Missing => ({
        what: 'a part of the timeline',
        reason: 'NotRecorded',
        message: `Could not read ${problem}.`,
        command: `${settings.program} doctor`,
      }),
    );
    return { value: { facts: found.value.facts, missing } };
  }

  pods(workload: WorkloadId): Promise<PodsView> {
    return readPods(this.#podSource(workload), workload);
  }

  wholeLine(
    workload: WorkloadId,
    error: IncidentInvestigation['errors'][number],
  ): Promise<Part<string>> {
    return readWholeLine(this.#podSource(workload), workload.namespace, error);
  }

  caseFile({ namespace, name }: ObjectId): Promise<Part<string>> {
    return this.#read(`case file ${namespace}/${name}`, 'the case file', async () => {
      const cluster = this.#parts.cluster.in(namespace);
      return caseFileText(await readCaseFile(cluster, { incident: name }, this.nowMs));
    }).catch((error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      const message = `Incident ${name} was not found in namespace ${namespace}.`;
      return { missing: { what: 'the case file', reason: 'NotFound', message, command: null } };
    });
  }

  podRows(workload: WorkloadId): Promise<PodsView['pods']> {
    return readPodRows(this.#podSource(workload), workload);
  }

  #podSource({ namespace, kind, name }: WorkloadId) {
    const read = <T>(what: string, type: ResourceType, get: () => Promise<T>) =>
      this.#read(`${what} of ${namespace}/${kind}/${name}`, what, get, {
        keepMs: KEEP_MS.pods,
        grant: (user) =>
          type === POD_LOGS
            ? grantCommand({ verbs: 'get', type, namespace }, user)
            : this.#grant({ verbs: 'get,list', type, namespace }, user),
      });
    return { cluster: this.#parts.cluster, nowMs: this.nowMs, read };
  }

  podTotals(namespace: string) {
    return this.#read(
      `pod totals ${namespace}`,
      'Ready pods, restarts and versions',
      () => readPodTotals(this.#parts.cluster, namespace),
      {
        keepMs: KEEP_MS.podTotals,
        grant: (user) => this.#grant({ verbs: 'get,list', type: BUILT_IN.pods, namespace }, user),
      },
    );
  }

  async difference({ namespace, name }: ObjectId): Promise<Part<readonly ObjectDifference[]>> {
    const what = 'the values of the revert';
    const reply = await this.#read(`difference ${namespace}/${name}`, what, () =>
      this.#parts.operator.difference({ namespace, name }),
    );
    if (reply.missing) return reply;
    const { page, problem } = reply.value;
    return page === undefined
      ? {
          missing: {
            what,
            reason: 'NotRecorded',
            message: `The values are not shown: ${problem}.`,
            command: null,
          },
        }
      : { value: listAt(page, 'objects') as readonly ObjectDifference[] };
  }

  async may({ verb, kind, namespace, name }: Access): Promise<Permission> {
    const type = LISTED[kind];
    const review = (place: { namespace?: string | undefined; name?: string | undefined }) =>
      this.#read(
        `may ${verb} ${kind} ${place.namespace} ${place.name}`,
        'your permissions',
        () => isAllowed(this.#parts.cluster, { verb, type, ...place }),
        { keepMs: KEEP_MS.permissions },
      );
    // One review answers for an administrator, however many objects a screen has.
    const everywhere = await review({});
    const { value, missing } =
      everywhere.value === false ? await review({ namespace, name }) : everywhere;
    if (value) return { isAllowed: true };
    if (missing) return { isAllowed: false, message: missing.message, command: missing.command };
    const user = (await this.#user()).value ?? 'USER';
    const where = type.namespaced ? ` in namespace ${namespace}` : '';
    return {
      isAllowed: false,
      message: `User ${user} may not ${verb} ${type.resource}${where}. An administrator can grant it.`,
      command: this.#grant({ verbs: verb, type, namespace: namespace ?? '' }, user),
    };
  }

  /** One role of the chart opens all screens. Neither may pause, and a binding in all namespaces is too much for one cluster-wide kind. */
  #grant(access: Parameters<typeof grantCommand>[0], user: string): string {
    const { rolePrefix } = this.#parts.settings;
    const { verbs, type, namespace } = access;
    if (!rolePrefix || verbs === 'patch' || !type.namespaced) return grantCommand(access, user);
    return bindCommand(
      `${rolePrefix}-${verbs === 'create' ? 'approver' : 'viewer'}`,
      namespace,
      user,
    );
  }

  /** Also the probe of the connection: watches do not say when the server is unreachable or a token has expired. */
  #user(): Promise<Part<string>> {
    const { cluster, recent, identify } = this.#parts;
    const limits = { deadlineMs: PROBE_MS, retries: 0, waitsForLogin: false };
    return recent.throttle('user', KEEP_MS.data, () =>
      (identify?.() ?? whoAmI(cluster, limits)).then(
        (value): Part<string> => ({ value }),
        (error: unknown) => ({ missing: explainFailure(error, 'current data', this.#caller) }),
      ),
    );
  }

  /** Reads from the API server, unless the probe has just failed. */
  async #read<T>(
    key: string,
    what: string,
    read: () => Promise<T>,
    { keepMs = KEEP_MS.data, grant }: { keepMs?: number; grant?: (user: string) => string } = {},
  ): Promise<Part<T>> {
    const { value: user = 'USER', missing } = await this.#user();
    if (missing?.reason === 'Unreachable' || missing?.reason === 'Unauthenticated')
      return { missing: { ...missing, what } };
    try {
      return { value: await this.#parts.recent.throttle(key, keepMs, read) };
    } catch (error) {
      return { missing: explainFailure(error, what, this.#caller, grant?.(user)) };
    }
  }

  #operator(): Promise<Part<Presence>> {
    return this.#read('operator', 'current data', () => this.#parts.operator.presence());
  }

  /** A tenant may not list namespaces, but may usually read their own. */
  async #ownNamespace(refused: Part<readonly KubeObject[]>): Promise<Part<readonly KubeObject[]>> {
    const { cluster, settings } = this.#parts;
    const name = settings.scope ?? settings.operatorNamespace;
    const { value } = await this.#read('own namespace', 'the namespace', () =>
      cluster.get(BUILT_IN.namespaces, { name }),
    );
    return value ? { value: [value] } : refused;
  }

  /** Queries the operator. @param list a field that the response must have */
  async #query<T>(what: string, path: string, list: string): Promise<Part<T>> {
    const { settings, operator } = this.#parts;
    const { value: presence } = await this.#operator();
    const reply = await this.#read(path, what, () => operator.query(path, presence));
    if (reply.missing) return reply;
    const { page, problem = 'its response is not what this version expects', grant } = reply.value;
    if (Array.isArray(at(page, list))) {
      if (reply.value.problem === undefined) return { value: page as T };
      const message = `The namespaces of some shards are unknown: ${problem}.`;
      const gap: Missing = {
        what,
        reason: 'NoOperator',
        message,
        command: `${settings.program} doctor`,
      };
      return { value: { ...(page as T), gap } };
    }
    const message = `Cannot query the operator: ${problem}.`;
    return {
      missing: grant
        ? { what, reason: 'Forbidden', message, command: grant }
        : { what, reason: 'NoOperator', message, command: `${settings.program} doctor` },
    };
  }
}
