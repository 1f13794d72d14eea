// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps the plot of each open Incident. The samples of a pod go with the pod, so they are collected in memory while
 * the Incident is open, and stored only when something has happened, or after a long time.
 */
import type { Incident } from '../../api/incident.ts';
import { decodePlot, encodePlot } from '../../api/incident-plot.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import { endOf, fillFrom, type Series } from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Task } from '../../base/domain/runtime/tasks.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { linesAbout, PLOT_TAIL_MS, plotQuery } from '../../kubernetes/objects/plot-query.ts';
import type { IncidentPorts } from './ports.ts';
import { recordPlot } from './writer.ts';

/** Time between two queries for one Incident: one step of its plot, within these bounds. */
const QUERY_MS = { least: 2_000, most: 60_000 } as const;
/** Bounds the load on the analysis worker when very many Incidents are open. */
const QUERIES_PER_ROUND = 20;
/** Time between two writes: at least, and if nothing has happened. */
const WRITE_MS = { least: 10_000, quiet: 600_000 } as const;
/** After this long a closed Incident is left alone, even if its last write failed. */
const GIVE_UP_MS = 300_000;

interface PlotPorts extends Pick<IncidentPorts, 'clock' | 'cluster'> {
  readonly state: ClusterState;
  readonly analysis: Pick<Analysis, 'query'>;
}

interface Collected {
  series: Series | null;
  queryAtMs: UnixMs;
  /** The last write by this process. */
  written: { readonly atMs: UnixMs; readonly stage: string } | null;
}

const closedMsOf = ({ status }: Incident): UnixMs =>
  status?.state === 'Resolved' ? Date.parse(status.closedAt ?? '') : Number.POSITIVE_INFINITY;

/** Collects and stores the plots, as a background task of the leader. */
export class IncidentPlots {
  readonly #ports: PlotPorts;
  #collected = new Map<string, Collected>();

  constructor(ports: PlotPorts) {
    this.#ports = ports;
  }

  /** Lists the updates that are due, the longest overdue first. */
  tasks(): readonly Task[] {
    const nowMs = this.#ports.clock.wallMs();
    const current = this.#ports.state
      .incidents()
      .filter((each) => each.status !== undefined && nowMs - closedMsOf(each) < GIVE_UP_MS)
      .map((incident) => ({ incident, collected: this.#collectedFor(incident) }));
    this.#collected = new Map(current.map((each) => [each.incident.metadata.uid, each.collected]));
    return current
      .filter(({ incident, collected: { queryAtMs, written } }) => {
        const isComplete = written !== null && written.atMs >= closedMsOf(incident) + PLOT_TAIL_MS;
        return !isComplete && queryAtMs <= nowMs;
      })
      .sort((a, b) => a.collected.queryAtMs - b.collected.queryAtMs)
      .slice(0, QUERIES_PER_ROUND)
      .map(({ incident, collected }) => ({
        namespace: incident.metadata.namespace,
        run: () => this.#update(incident, collected),
      }));
  }

  #collectedFor({ metadata, status }: Incident): Collected {
    return (
      this.#collected.get(metadata.uid) ?? {
        series: status?.plot === undefined ? null : decodePlot(status.plot),
        queryAtMs: 0,
        written: null,
      }
    );
  }

  async #update(incident: Incident, collected: Collected): Promise<void> {
    const { clock, cluster, state, analysis } = this.#ports;
    const { metadata, spec, status } = incident;
    const nowMs = clock.wallMs();
    const endMs = closedMsOf(incident) + PLOT_TAIL_MS;
    const actions = state
      .actions(metadata.namespace)
      .filter((action) => action.spec.incidentRef.name === metadata.name);
    const untilMs = Math.min(nowMs, endMs);
    const query = plotQuery(incident, actions, { earlier: collected.series, untilMs });
    collected.queryAtMs = nowMs + Math.min(QUERY_MS.most, Math.max(QUERY_MS.least, query.stepMs));
    // A worker that restarts leaves a gap.
    const answer = await analysis.query({ kind: 'series', ...query, nowMs }).catch(() => null);
    if (answer === null) return;
    const series = fillFrom(linesAbout(incident, answer.series), collected.series);
    if (series.lines.length === 0) return;
    collected.series = series;
    const { pod } = status?.current ?? spec.subject;
    const isPodGone = pod !== undefined && state.pod(pod.uid) === undefined;
    const stage = [status?.state, actions.length, isPodGone, nowMs >= endMs].join();
    const { written } = collected;
    // A long plot gains little from one more step.
    const quietMs = Math.max(WRITE_MS.quiet, (endOf(series) - series.fromMs) / 10);
    const waitMs = written?.stage === stage ? quietMs : WRITE_MS.least;
    if (written !== null && nowMs - written.atMs < waitMs) return;
    const reply = await recordPlot(cluster, metadata, encodePlot(series));
    if (reply.kind === 'ok') collected.written = { atMs: nowMs, stage };
    else collected.queryAtMs = nowMs + QUERY_MS.most;
  }
}
