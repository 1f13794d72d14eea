// SPDX-License-Identifier: Apache-2.0
/** Reads the pods, Events and log of a workload with the user's credentials. Each needs its own permission, and may be missing alone. */

import type { IncidentInvestigation } from '../../api/incident-investigation.ts';
import { selectorText } from '../../base/domain/cluster/label-selector.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { errorLine } from '../../base/domain/telemetry/log-text.ts';
import { wholeLineOf } from '../../base/domain/telemetry/logs/records.ts';
import { shellQuoted } from '../../base/domain/text/shell-quote.ts';
import type { Part, Rows, WorkloadId } from '../../console/model/parts.ts';
import type { EventRow, LogSource, PodsView } from '../../console/model/pods.ts';
import { mapPart } from '../../console/views/parts.ts';
import {
  countPods,
  type DescribedPod,
  eventOf,
  MAX_LISTED,
  mergedEvents,
  ownPods,
  type TotalsByOwner,
  troubledFirst,
} from '../../console/views/pods.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { readLogEnd, readLogPart } from '../../kubernetes/client/container-log.ts';
import { BUILT_IN, type KubeObject, type ResourceType } from '../../kubernetes/client/resource.ts';
import { type ListQuery, listPages } from '../../kubernetes/client/watch/list.ts';
import { selectorAt } from '../../kubernetes/objects/selecting-facts.ts';
import type { Cluster } from '../cluster.ts';
import { KINDS } from '../kinds.ts';
import { workloadTypeOf } from './kinds.ts';

const SHOWN_LINES = 15;
const SEARCHED_PODS = 2;
/** The container has no previous run, the pod was deleted, or its node has removed the log. */
const GONE = [400, 404, 410];
/** The buttons of a request are on the same screen. */
const DEADLINE_MS = 4_000;
export const POD_LOGS: ResourceType = { ...BUILT_IN.pods, resource: 'pods/log' };

interface Source {
  readonly cluster: Cluster;
  readonly nowMs: UnixMs;
  /** Reuses a recent result, and explains a failure. */
  readonly read: <T>(what: string, type: ResourceType, read: () => Promise<T>) => Promise<Part<T>>;
}

/** Keeps only the first rows after each page, so that a large namespace takes no more memory. */
const firstOf = async <Row>(
  { transport }: Cluster,
  query: ListQuery,
  merge: (rows: readonly Row[], page: readonly KubeObject[]) => readonly Row[],
): Promise<Rows<Row>> => {
  let kept: Rows<Row> = { rows: [], omitted: 0 };
  await listPages(transport, query, {
    deadlineMs: DEADLINE_MS,
    restarted: () => {
      kept = { rows: [], omitted: 0 };
    },
    onPage: (page) => {
      const all = merge(kept.rows, page);
      const rows = all.slice(0, MAX_LISTED);
      kept = { rows, omitted: kept.omitted + all.length - rows.length };
    },
  });
  return kept;
};

/** A stack trace may have pushed its error out of the last lines. */
const shownLines = (lines: readonly string[]): readonly string[] => {
  const [end, error] = [lines.slice(-SHOWN_LINES), errorLine(lines)];
  return error === undefined || end.includes(error) ? end : [error, '…', ...end];
};

const logOf = async ({ cluster, read }: Source, namespace: string, from: LogSource) => {
  const { pod, container, previous } = from;
  const what = `the ${previous ? 'previous ' : ''}log of ${pod}/${container}`;
  const result = await read(what, POD_LOGS, async (): Promise<Part<readonly string[]>> => {
    try {
      return { value: shownLines(await readLogEnd(cluster, { namespace, ...from })) };
    } catch (error) {
      if (!(error instanceof ApiError) || error.code === 403) throw error;
      const message = `The pod's node did not return the log: ${error.message}`;
      return { missing: { what, reason: 'NotFound', message, command: null } };
    }
  });
  return {
    ...from,
    lines: result.missing ? result : result.value,
    tellingLine: errorLine(result.value?.value ?? []),
    command: `kubectl logs ${pod} -c ${shellQuoted(container)} -n ${namespace}${previous ? ' --previous' : ''}`,
  };
};

/** Finds the line of a stored error again, in the present or the previous log of a pod that has logged it. */
export const readWholeLine = async (
  { cluster, read }: Source,
  namespace: string,
  { pods, container, line, errorClass }: IncidentInvestigation['errors'][number],
): Promise<Part<string>> => {
  const what = `the whole line in the log of ${pods[0]}/${container}`;
  const places = pods
    .slice(0, SEARCHED_PODS)
    .flatMap((pod) => [false, true].map((previous) => ({ namespace, pod, container, previous })));
  const found = await read(`${what} with ${line ?? errorClass}`, POD_LOGS, async () => {
    for (const place of places) {
      const log = await readLogPart(cluster, place).catch((error: { code?: number }) => {
        if (GONE.includes(error.code ?? 0)) return '';
        throw error;
      });
      // With `no-log-quotes`, only the class is stored.
      const whole = wholeLineOf(log, ({ quote, classes }) =>
        line === undefined ? classes[0] === errorClass : quote === line,
      );
      if (whole !== undefined) return whole;
    }
    return undefined;
  });
  if (found.missing) return { missing: { ...found.missing, what } };
  if (found.value !== undefined) return { value: found.value };
  const message = 'The line is no longer at the end of the log, or its pod was deleted.';
  return { missing: { what, reason: 'NotFound', message, command: null } };
};

const firstPods = async ({ cluster, read, nowMs }: Source, workload: WorkloadId) => {
  const { namespace, kind, name } = workload;
  const type = workloadTypeOf(workload);
  // Without a selector, as for a CronJob, all pods of the namespace are searched for their owner.
  const selector =
    type &&
    (await read(`${kind} ${name}`, type, async () =>
      selectorText(selectorAt(await cluster.get(type, { namespace, name }), 'selector')),
    ));
  return read('the pods', BUILT_IN.pods, () =>
    firstOf<DescribedPod>(
      cluster,
      { type: BUILT_IN.pods, namespace, labelSelector: selector?.value },
      (rows, page) => [...rows, ...ownPods(workload, page, nowMs)].sort(troubledFirst),
    ),
  );
};

const rowsOf = (pods: Part<Rows<DescribedPod>>): PodsView['pods'] =>
  mapPart(pods, ({ rows, omitted }) => ({ rows: rows.map(({ row }) => row), omitted }));

export const readPodRows = (source: Source, workload: WorkloadId): Promise<PodsView['pods']> =>
  firstPods(source, workload).then(rowsOf);

export const readPods = async (source: Source, workload: WorkloadId): Promise<PodsView> => {
  const [{ cluster, read }, { namespace }] = [source, workload];
  const pods = await firstPods(source, workload);
  const shown = pods.value?.rows ?? [];
  const from = shown.find(({ log }) => log)?.log;
  const [events, log] = await Promise.all([
    read('the Events', KINDS.events, () =>
      firstOf<EventRow>(cluster, { type: KINDS.events, namespace }, (rows, page) =>
        mergedEvents([...rows, ...page.flatMap((event) => eventOf(event, workload, shown))]),
      ),
    ),
    from ? logOf(source, namespace, from) : null,
  ]);
  return { pods: rowsOf(pods), events, log };
};

/** Keeps no pod, only sums. @throws ApiError */
export const readPodTotals = async (
  { transport }: Cluster,
  namespace: string,
): Promise<TotalsByOwner> => {
  const totals: TotalsByOwner = new Map();
  await listPages(
    transport,
    { type: BUILT_IN.pods, namespace },
    {
      deadlineMs: DEADLINE_MS,
      restarted: () => totals.clear(),
      onPage: (page) => {
        countPods(page, totals);
      },
    },
  );
  return totals;
};
