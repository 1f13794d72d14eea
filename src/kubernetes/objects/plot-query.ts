// SPDX-License-Identifier: Apache-2.0
/** Which samples show an Incident. The operator stores them, and the console adds the newest while it is open. */
import type { HealingAction } from '../../api/healing-action.ts';
import type { Incident } from '../../api/incident.ts';
import { PLOT_LIMITS } from '../../api/incident-plot.ts';
import {
  DETECTOR_LINES,
  gridOver,
  type LineQuantity,
  REQUEST_STEP_MS,
  type Series,
  type SeriesQuery,
} from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** A plot goes on for this long after its Incident has closed, since requests are reported late. */
export const PLOT_TAIL_MS = 30_000;
/** Time before the onset that shows what is usual. */
const BEFORE_MS = 300_000;
const MAX_FILLING_MS = 6 * 3_600_000;
const MAX_TREND_MS = 7 * 86_400_000;

/** Returns whether an Incident is about one container's memory rather than a workload's requests. */
export const isAboutMemory = ({ spec }: Incident): boolean => spec.since === undefined;

/** When the problem began: for a leak, where the detector's trend starts. */
export const onsetOf = ({ metadata, spec, status }: Incident): UnixMs => {
  const openedMs = Date.parse(status?.openedAt ?? metadata.creationTimestamp);
  if (spec.since !== undefined) return Date.parse(status?.diagnosis?.since ?? spec.since);
  const [evidence] = status?.evidence ?? [];
  const ageMs = Number(evidence?.measures['trendAgeMs']);
  if (evidence === undefined || !(ageMs >= 0)) return openedMs;
  return Math.min(openedMs, Date.parse(evidence.observedAt) - Math.min(ageMs, MAX_TREND_MS));
};

/** The line that shows an Incident beside its requests: that of its detector, else of another that fires there. */
export const detectorLineOf = ({ metadata, spec, status }: Incident): LineQuantity | undefined => {
  const own = `${metadata.namespace}/${spec.subject.workload.name}`;
  const others = status?.diagnosis?.symptoms.filter(({ workload }) => workload === own) ?? [];
  return [spec, ...others].flatMap(({ detector }) => DETECTOR_LINES.get(detector) ?? [])[0]
    ?.quantity;
};

/** A volume that fills within hours looks flat over five minutes. */
const beforeMsOf = ({ status }: Incident): number => {
  const fullInMs = Number(status?.evidence?.[0]?.measures['fullInMs']);
  return fullInMs > BEFORE_MS ? Math.min(fullInMs, MAX_FILLING_MS) : BEFORE_MS;
};

/** The query for an Incident's plot up to a time. @param earlier what is known already, which it must cover too */
export const plotQuery = (
  incident: Incident,
  actions: readonly HealingAction[],
  { earlier, untilMs }: { readonly earlier: Series | null; readonly untilMs: UnixMs },
): SeriesQuery => {
  const { workload, pod } = incident.spec.subject;
  const { current } = incident.status ?? {};
  const isMemory = isAboutMemory(incident);
  const fromMs =
    earlier?.fromMs ?? onsetOf(incident) - (isMemory ? BEFORE_MS / 10 : beforeMsOf(incident));
  const later = new Set([
    ...actions.flatMap(({ status }) => status?.replacement?.uid ?? []),
    ...(current === undefined ? [] : [current.pod.uid]),
  ]);
  if (pod !== undefined) later.delete(pod.uid);
  return {
    workload: { namespace: incident.metadata.namespace, kind: workload.kind, name: workload.name },
    podUids: isMemory && pod ? [pod.uid, ...[...later].slice(1 - PLOT_LIMITS.lines)] : [],
    ...gridOver(Math.min(fromMs, untilMs), untilMs, {
      minStepMs: isMemory ? 1_000 : REQUEST_STEP_MS,
      maxPoints: PLOT_LIMITS.points,
    }),
  };
};

/** Keeps the lines of an answer that belong in the Incident's plot. */
export const linesAbout = (incident: Incident, series: Series): Series => ({
  ...series,
  lines: series.lines.filter(({ quantity, container }) =>
    isAboutMemory(incident)
      ? container === incident.spec.subject.container
      : ['rate', 'errors', 'latency', detectorLineOf(incident)].includes(quantity),
  ),
});
