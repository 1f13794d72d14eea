// SPDX-License-Identifier: Apache-2.0
/**
 * Makes a clue from the crash line that an Incident quotes. That line is all that is read if `quoteCrashLogs` is on,
 * but the investigation may not read logs. The clue has no quote, so none of the line's text is shown.
 */

import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { loggedErrors } from '../../../../base/domain/telemetry/logs/records.ts';
import type { Consumer } from '../../../../kubernetes/cache/changes/reach.ts';
import type { Inquiry } from './dependencies.ts';
import { podRefOf } from './pod-logs.ts';

const errorsIn = oncePer(({ line }: { readonly line: string }) => loggedErrors(line));

export const crashLineClues = (
  { state, peers, onsetMs, crashLineOf }: Inquiry,
  { workload: { ref }, pods }: Consumer,
  sinceMs: UnixMs,
): readonly ErrorClue[] => {
  const crash = state
    .incidents(ref.namespace)
    .filter(({ spec }) => spec.subject.workload.uid === ref.uid)
    // The line in memory is preferred, because the stored one has had its data removed.
    .flatMap(({ metadata, status }) => crashLineOf?.(metadata.uid) ?? status?.crashLog ?? [])
    .findLast(({ time }) => Date.parse(time) >= sinceMs);
  const pod = pods.find(({ facts }) => facts.name === crash?.pod);
  const [error] = crash ? errorsIn(crash) : [];
  if (!crash || !pod || !error?.classes.length) return [];
  const { classes, host, port, path, quote, textWithData = quote } = error;
  const atMs = Date.parse(crash.time);
  const end = pod.facts.containers.find(({ name }) => name === crash.container)?.lastTermination;
  // The host is text from the log, so it is passed on only if it names a workload.
  const isKnownHost = host && peers.resolve(host, port).some(({ server }) => server);
  // If the run that crashed began after the onset, a restart has not helped. An unknown start counts as long ago.
  const crashedRunStartMs = end ? end.finishedAtMs - (end.ranMs ?? Infinity) : -Infinity;
  return [
    {
      type: 'Error',
      workload: ref,
      source: 'Crash',
      container: crash.container,
      classes,
      quote: '',
      textWithData,
      host: isKnownHost ? host : undefined,
      port,
      path,
      pods: [podRefOf(pod)],
      cleanPods: [],
      perMinute: { before: null, after: 1 },
      count: 1,
      firstMs: atMs,
      lastMs: atMs,
      continues: !pod.facts.ready,
      survivesRestart: crashedRunStartMs > onsetMs,
    },
  ];
};
