// SPDX-License-Identifier: Apache-2.0
/** Reads the results of probes from the kubelet's Events, which have no fields for them. Pure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { ProbeClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { maskedLines, quoteOf } from '../../../../base/domain/telemetry/log-text.ts';
import { classifyError } from '../../../../base/domain/telemetry/logs/error-classes.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { ObjectEvent } from '../availability/finding.ts';
import { podRefOf } from './pod-logs.ts';

const MAX = { clues: 3, quote: 200 } as const;
const MESSAGE = /^(Readiness|Liveness|Startup) probe (failed|warning|errored)[^:]*:\s*(.*)/s;
const STATUS = /^HTTP probe failed with statuscode: (\d{3})/;

/** Only the kubelet's own words match. A command that fails to reach a database prints similar ones. */
const RESULTS: readonly (readonly [ProbeClue['result'], RegExp])[] = [
  ['Status', /^HTTP probe failed with statuscode|^service unhealthy/],
  ['Redirect', /^Probe terminated redirects/],
  ['Refused', /^(?:Get "|dial tcp ).*connection refused/],
  [
    'Timeout',
    /^(?:Get "|dial tcp |command |rpc error).*(?:timeout|timed out|deadline exceeded)|^timeout: /i,
  ],
];

export const isProbeEvent = ({ reason }: ObjectEvent): boolean =>
  reason === 'Unhealthy' || reason === 'ProbeWarning';

const quoteOfOutput = (output: string): string =>
  maskedLines(output).map(quoteOf).join(' ').replace(/\s+/g, ' ').trim();

/** Drops the data from what the command of a probe has printed, or all but its class. The kubelet's own words stay. */
export const withQuotedOutput = <Event extends ObjectEvent>(
  event: Event,
  isWithheld: () => boolean,
): Event => {
  const [, , how, output = ''] = (isProbeEvent(event) && MESSAGE.exec(event.message)) || [];
  const isFromKubelet =
    how === 'errored' ||
    RESULTS.some(([result, form]) => result !== 'Redirect' && form.test(output));
  if (output === '' || isFromKubelet) return event;
  const shown = isWithheld() ? (classifyError(output)[0] ?? '') : quoteOfOutput(output);
  return { ...event, message: event.message.slice(0, -output.length) + shown };
};

const resultOf = ({ message, lastMs }: ObjectEvent) => {
  const [, probe, how, output = ''] = MESSAGE.exec(message) ?? [];
  const [result = 'Failed'] = RESULTS.find(([, pattern]) => pattern.test(output)) ?? [];
  if (probe === undefined || (how !== 'failed' && result === 'Failed')) return [];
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

/** Probes fail during an ordinary start, and those of some programs are always redirected. */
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
        .map((found) => ({ pod, found })),
    )
    .sort((a, b) => b.found.lastMs - a.found.lastMs);
  return [
    ...Map.groupBy(results, ({ found }) =>
      [found.probe, found.result, found.status].join(),
    ).values(),
  ]
    .slice(0, MAX.clues)
    .flatMap((same) =>
      same.slice(0, 1).map(({ found }) => ({
        type: 'Probe',
        workload,
        ...found,
        pods: [...new Set(same.map(({ pod }) => pod))].map(podRefOf),
      })),
    );
};
