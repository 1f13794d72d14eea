// SPDX-License-Identifier: Apache-2.0
/** What Homeostat has recorded: the symptoms, its own diagnosis, and its actions. */

import type { IncidentStatus } from '../../../../api/incident.ts';
import { decodePlot, type IncidentPlot } from '../../../../api/incident-plot.ts';
import { logQuote, withoutQuotes } from '../../../../base/domain/telemetry/quotation.ts';
import { significant } from '../../../../base/domain/text/format.ts';
import {
  actionIdOf,
  appliedAt,
  isStopgapRecord,
  phaseOf,
} from '../../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../../kubernetes/objects/parse-kinds.ts';
import { observationsOf } from '../../../incidents/text/investigation.ts';
import { type CaseFacts, ofKind, withholdsShared, workloadKey } from '../facts.ts';
import { createdMsOf, LEAD_MS } from '../members.ts';
import type { Lane } from '../shares.ts';
import { agoText, clockText, listed } from '../wording.ts';

const MAX = { points: 16, steps: 8, incidents: 6, actions: 6 } as const;
const PLOTTED: Readonly<Record<string, readonly [name: string, factor: number]>> = {
  rate: ['requests per second', 1],
  errors: ['failed requests in %', 100],
  latency: ['95th percentile of latency in ms', 1],
  memory: ['memory in MiB', 2 ** -20],
  volume: ['volume used in %', 100],
};

/** Each line of the plot, as the means of at most `MAX.points` equal periods. */
const plotTexts = (plot: IncidentPlot, nowMs: number): readonly string[] => {
  const { fromMs, stepMs, lines } = decodePlot(plot);
  return lines.flatMap(({ quantity, values, pod }) => {
    const start = values.findIndex((value) => value !== null);
    if (start < 0) return [];
    const [name, factor] = PLOTTED[quantity] ?? [quantity, 1];
    const width = Math.ceil((values.length - start) / MAX.points);
    const periods = Map.groupBy(values.slice(start), (_, index) => Math.floor(index / width));
    const means = [...periods.values()].map((period) => {
      const known = period.filter((value) => value !== null);
      const sum = known.reduce((total, value) => total + value, 0);
      return known.length === 0 ? '-' : significant((factor * sum) / known.length, 3);
    });
    const [first, last] = [start, values.length].map((at) =>
      clockText(fromMs + at * stepMs, nowMs),
    );
    return `${listed([name, pod], ' of ')}, in equal steps from ${first} to ${last}: ${means.join(' ')}`;
  });
};

const symptomTexts = (status: IncidentStatus, { sinceMs, nowMs }: CaseFacts) => {
  const { state, harm, outage, problems = [], evidence = [], plot } = status;
  const at = (time: string): string => clockText(Date.parse(time), nowMs);
  const shift = outage?.shift;
  const course = (name: string, steps: readonly string[] = []) =>
    steps.length > 0 && `${name}: ${steps.slice(-MAX.steps).join(', ')}`;
  return [
    listed(
      [
        `${state}. The fault began at about ${agoText(sinceMs, nowMs)}.`,
        status.summary?.impact,
        harm?.recoveredAt && `The symptoms ended at ${at(harm.recoveredAt)}.`,
        harm?.remaining?.message,
      ],
      ' ',
    ),
    course(
      'Detectors',
      problems.map(
        (each) =>
          `${each.detector} of ${each.workload} ${each.state} since ${at(each.lastTransitionTime)}`,
      ),
    ),
    outage &&
      !evidence.some(({ type, workload }) => type === 'Outage' && workload === outage.workload) &&
      `${outage.workload}: ${outage.reason}: ${outage.message}`,
    shift &&
      `Good responses fell from ${shift.formerPercent} % to ${shift.percent} %; status ${shift.status} rose most.`,
    ...evidence.map(({ observedAt, summary }) => `${at(observedAt)} ${summary}`),
    ...(plot ? plotTexts(plot, nowMs) : []),
    course(
      'Ready replicas',
      outage?.replicas?.map(({ time, ready, desired }) => `${at(time)} ${ready}/${desired}`),
    ),
  ];
};

const diagnosisTexts = (status: IncidentStatus, isWithheld: boolean) => {
  const { diagnosis, crashLog, investigation, reachedLimits = [] } = status;
  const { doubt, contradiction, evidence = [], others = [], chain = [] } = diagnosis ?? {};
  const quote = (line: string | undefined) => line && !isWithheld && logQuote(line);
  return [
    status.summary?.cause ?? status.cause?.summary,
    doubt,
    contradiction,
    ...reachedLimits.map(({ message }) => message),
    crashLog && listed([`Pod ${crashLog.pod} crashed.`, quote(crashLog.line)], ' '),
    ...observationsOf(investigation && { ...investigation, checked: [] }).map((each) =>
      listed([each.text, quote(each.quote)], ' '),
    ),
    ...evidence.map(({ text }) => text),
    ...chain.map(({ name, through, suffers }) => `${name}, through ${through}: ${suffers}`),
    ...others.map((each) =>
      listed([`Also suspected: ${each.kind} in ${each.name}`, each.evidence]),
    ),
    status.summary?.response,
  ];
};

const actionLines = (facts: CaseFacts) =>
  ofKind(facts, 'HealingAction')
    .filter((raw) => createdMsOf(raw) > facts.sinceMs - LEAD_MS)
    .sort((a, b) => createdMsOf(b) - createdMsOf(a))
    .flatMap((raw) => parseHealingAction(raw) ?? [])
    .slice(0, MAX.actions)
    .map((record) => {
      const { spec, status, metadata } = record;
      const fields = spec.revert?.fields?.map(({ kind, name, path }) => `${kind}/${name} ${path}`);
      const time = isStopgapRecord(record) ? appliedAt(record) : status?.actedAt;
      const text = listed([
        `Homeostat's ${actionIdOf(record)} of ${workloadKey(spec.workload)}, pod ${spec.target.name}`,
        time ? `applied at ${clockText(Date.parse(time), facts.nowMs)}` : 'not applied',
        listed([phaseOf(record), status?.reason, status?.verification?.verdict], ' '),
        fields && `restores the changed fields ${fields.join('; ')}`,
        spec.revert?.helm && `undoes a Helm release that changed ${spec.revert.helm.unrestorable}`,
        status?.actedAt && status?.message,
      ]);
      return { object: `HealingAction/${metadata.name}`, text };
    });

const otherIncidentLines = ({ incident, incidents, sinceMs, nowMs }: CaseFacts) =>
  incidents
    .filter((each) => each !== incident)
    .filter(
      ({ status }) =>
        status?.state !== 'Resolved' || Date.parse(status.closedAt ?? '') > sinceMs - LEAD_MS,
    )
    .sort((a, b) => createdMsOf(b) - createdMsOf(a))
    .slice(0, MAX.incidents)
    .map(({ metadata, spec, status }) => ({
      object: `Incident/${metadata.name}`,
      text: `Another Incident, about ${workloadKey(spec.subject.workload)}, opened at ${clockText(createdMsOf({ metadata }), nowMs)}, now ${status?.state}: ${status?.title ?? ''}. ${status?.summary?.impact ?? ''}`,
    }));

export const incidentLanes = (facts: CaseFacts): readonly Lane[] => {
  const { incident, workload, sinceMs, nowMs } = facts;
  const isWithheld = withholdsShared(facts);
  const status = incident?.status;
  const object = incident ? `Incident/${incident.metadata.name}` : workloadKey(workload);
  // An Incident has the same sentence in several fields. The first of a lane stays, since the rest refers to it.
  let said = '';
  const linesOf = (texts: readonly (string | false | undefined)[]) =>
    texts.flatMap((text, index) => {
      if (!text || (index > 0 && said.includes(text.toLowerCase().replace(/\.$/, '')))) return [];
      said += `${text.toLowerCase()}\n`;
      return { object, text };
    });
  const withoutStatus = `No fault is recorded for this workload, and there may be none. NEW in a log means since about ${clockText(sinceMs, nowMs)}.`;
  const lanes: readonly Lane[] = [
    {
      kind: 'Symptom',
      weight: 3,
      lines: linesOf(status ? symptomTexts(status, facts) : [withoutStatus]),
    },
    { kind: 'Symptom', weight: 1, lines: otherIncidentLines(facts) },
    { kind: 'Change', weight: 2, lines: actionLines(facts) },
    {
      kind: 'Diagnosis',
      weight: 1,
      lines: linesOf(status ? diagnosisTexts(status, isWithheld) : []),
    },
  ];
  // The mark may be newer than the stored quotes.
  return isWithheld ? withoutQuotes(lanes) : lanes;
};
