// SPDX-License-Identifier: Apache-2.0
/** Reads the results of probes from the messages of the kubelet's Events, which have no fields for them. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { ProbeClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { maskedLines, quoteOf } from '../../../../base/domain/telemetry/log-text.ts';
import { classifyError } from '../../../../base/domain/telemetry/logs/error-classes.ts';
import { classText } from '../../../../base/domain/telemetry/quotation.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { ObjectEvent } from '../availability/finding.ts';
import { podRefOf } from './pod-logs.ts';

const MAX = { clues: 3, quote: 200 } as const;
/** Captures the probe, the outcome and the output, as in `Readiness probe failed: dial tcp ...`. */
const MESSAGE = /^(Readiness|Liveness|Startup) probe (failed|warning|errored)[^:]*:\s*(.*)/s;
const STATUS = /^HTTP probe failed with statuscode: (\d{3})/;

/**
 * Classifies the output of a probe. The patterns are anchored at its start, so that only the kubelet's own words match.
 * The command of an exec probe prints similar ones if it fails to reach a database.
 */
const RESULTS: readonly { readonly result: ProbeClue['result']; readonly pattern: RegExp }[] = [
  { result: 'Status', pattern: /^HTTP probe failed with statuscode|^service unhealthy/ },
  { result: 'Redirect', pattern: /^Probe terminated redirects/ },
  { result: 'Refused', pattern: /^(?:Get "|dial tcp ).*connection refused/ },
  {
    result: 'Timeout',
    // The timeout of an HTTP, TCP, exec or gRPC probe.
    pattern:
      /^(?:Get "|dial tcp |command |rpc error).*(?:timeout|timed out|deadline exceeded)|^timeout: /i,
  },
];

export const isProbeEvent = ({ reason }: ObjectEvent): boolean =>
  reason === 'Unhealthy' || reason === 'ProbeWarning';

const quoteOfOutput = (output: string): string =>
  maskedLines(output).map(quoteOf).join(' ').replace(/\s+/g, ' ').trim();

/**
 * Masks the data in the output of a probe. If quotes are withheld, only the class of its error remains. The kubelet's
 * own words stay.
 */
export const withQuotedOutput = <Event extends ObjectEvent>(
  event: Event,
  isWithheld: () => boolean,
): Event => {
  if (!isProbeEvent(event)) return event;
  const [, , outcome, output = ''] = MESSAGE.exec(event.message) ?? [];
  // The message of a redirect has the body of the response, which comes from the program.
  const isFromKubelet =
    outcome === 'errored' ||
    RESULTS.some(({ result, pattern }) => result !== 'Redirect' && pattern.test(output));
  if (output === '' || isFromKubelet) return event;
  const shown = isWithheld() ? classText(classifyError(output)[0] ?? '') : quoteOfOutput(output);
  return { ...event, message: event.message.slice(0, -output.length) + shown };
};

/** Parses the Event of a probe into a list of at most one result. `Failed` stands for any output of no known form. */
const resultOf = ({ message, lastMs }: ObjectEvent) => {
  const [, probe, outcome, output = ''] = MESSAGE.exec(message) ?? [];
  const result = RESULTS.find(({ pattern }) => pattern.test(output))?.result ?? 'Failed';
  if (probe === undefined) return [];
  // A warning or an error of the kubelet counts only if it has a known form.
  if (outcome !== 'failed' && result === 'Failed') return [];
  return [
    {
      probe: probe as ProbeClue['probe'],
      result,
      status: Number(STATUS.exec(output)?.[1]) || undefined,
      classes: result === 'Failed' || result === 'Redirect' ? classifyError(output) : [],
      quote: quoteOfOutput(output).slice(0, MAX.quote).toWellFormed(),
      lastMs,
    },
  ];
};

/** Returns what the command of a failed probe has printed. The Event must have passed `withQuotedOutput`. */
export const printedBy = (event: ObjectEvent | undefined): string | undefined => {
  const [, , outcome, output = ''] = MESSAGE.exec(event?.message ?? '') ?? [];
  const isFromKubelet = outcome !== 'failed' || RESULTS.some(({ pattern }) => pattern.test(output));
  return isFromKubelet || !/\p{L}/u.test(output)
    ? undefined
    : output.slice(0, MAX.quote).toWellFormed();
};

export const isProbeTimeout = (event: ObjectEvent): boolean =>
  isProbeEvent(event) && resultOf(event).some(({ result }) => result === 'Timeout');

/**
 * Returns whether the Event of a probe belongs to the fault. Failures during the ordinary start of a new pod do not. A
 * warning, which is about a redirect, counts only if it began with the fault in an older pod, because the probes of
 * some programs are always redirected.
 */
const indicatesFault = (
  { reason, lastMs, firstMs = lastMs }: ObjectEvent,
  { facts, readySinceMs }: ObservedPod,
  sinceMs: UnixMs,
): boolean => {
  const isNew = facts.createdAtMs >= sinceMs;
  if (reason === 'ProbeWarning') return !isNew && firstMs >= sinceMs;
  const hasStartedWell =
    isNew &&
    lastMs <= (readySinceMs ?? 0) &&
    facts.containers.every(({ restartCount }) => restartCount === 0);
  return lastMs >= sinceMs && !hasStartedWell;
};

/** Returns one clue for each way in which probes fail, the newest first. */
export const probeClues = (
  workload: WorkloadRef,
  pods: readonly { readonly pod: ObservedPod; readonly events: readonly ObjectEvent[] }[],
  sinceMs: UnixMs,
): readonly ProbeClue[] => {
  const results = pods
    .flatMap(({ pod, events }) =>
      events
        .filter((each) => isProbeEvent(each) && indicatesFault(each, pod, sinceMs))
        .flatMap(resultOf)
        .map((details) => ({ pod, details })),
    )
    .sort((a, b) => b.details.lastMs - a.details.lastMs);
  const groups = Map.groupBy(results, ({ details }) =>
    [details.probe, details.result, details.status].join(),
  );
  return [...groups.values()].slice(0, MAX.clues).flatMap((group) => {
    const [newest] = group;
    if (newest === undefined) return [];
    const affected = new Set(group.map(({ pod }) => pod));
    return { type: 'Probe', workload, ...newest.details, pods: [...affected].map(podRefOf) };
  });
};
