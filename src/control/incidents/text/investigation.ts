// SPDX-License-Identifier: Apache-2.0
/** Words `status.investigation`. A quote stays apart from its sentence, so that a reader who gets no logs can be given the rest. */
import type { IncidentInvestigation } from '../../../api/incident-investigation.ts';
import { errorMeaning } from '../../../base/domain/telemetry/logs/error-traits.ts';
import { humanDuration } from '../../../base/domain/text/duration.ts';
import { counted } from '../../../base/domain/text/format.ts';

type Row<List extends Exclude<keyof IncidentInvestigation, 'since'>> = NonNullable<
  IncidentInvestigation[List]
>[number];

export interface Observation {
  readonly text: string;
  readonly quote?: string | undefined;
}

const wording =
  (words: Readonly<Record<string, string>>) =>
  (key: string): string =>
    (Object.hasOwn(words, key) && words[key]) || key;

const historyText = (history: string, meaning: string): string =>
  wording({
    New: `a new error${meaning}`,
    MoreFrequent: `an error${meaning} more often than before`,
    Unknown: meaning ? `an error${meaning}, and may not be new` : 'an error that may not be new',
  })(history);
const resultText = wording({
  Status: 'got a response that reports a failure',
  Redirect: 'was redirected',
  Timeout: 'timed out',
  Refused: 'could not connect',
  Failed: 'failed',
});
const stateText = wording({
  Ready: 'was Ready',
  Degraded: 'had too few Ready pods',
  Down: 'had no Ready pod',
  Stopped: 'was scaled to zero',
  Missing: 'is not a Service of this namespace',
  Outside: 'is not a workload of this namespace, and was not checked',
});
const sourceText = wording({
  Setting: 'setting',
  Error: 'error about',
  Secret: 'shared Secret',
  Release: 'same Helm release',
  Port: 'database port',
});
const workerText = wording({
  Stopped: 'stopped all or one kind of its usual work',
  Slowed: 'did much less of its usual work',
  Busy: 'was busy with long jobs',
  Paused: 'logged a pause, and stopped its usual work',
  Fails: 'repeated a new error or warning',
  Down: 'had no Ready pod',
  Working: 'went on working',
  Unknown: 'gave no sign of whether it works',
});
const unreadText = wording({
  Disabled: 'readPodLogs is not set, or --no-logs is given',
  Forbidden: 'no permission',
  Failed: 'the request failed',
  Pending: 'other reads come first',
});

const named = (workload: string): string => workload.replace('/', ' ');

export const sourcesText = ({ sources }: Row<'dependencies'>): string =>
  sources.map(({ type, name }) => `${sourceText(type)} ${name}`).join(', ');

const ofError = ({
  workload,
  errorClass,
  line,
  history,
  pods,
  cleanPods,
  continues,
}: Row<'errors'>): Observation => {
  const where =
    cleanPods > 0 && continues
      ? `, in ${pods.join(', ')} but not in ${counted(cleanPods, 'other pod')}`
      : '';
  return {
    text: `${named(workload)} logged ${historyText(history, errorMeaning(errorClass))}${where}${continues ? '' : '; it did not continue'}.`,
    quote: line,
  };
};

const ofProbe = ({ workload, probe, result, status, output }: Row<'probes'>): Observation => ({
  text: `The ${probe.toLowerCase()} probe of ${named(workload)} ${status ? `got a response with status ${status}` : resultText(result)}.`,
  quote: output,
});

const ofDependency = (row: Row<'dependencies'>, since: string): Observation => {
  const { workload, host, server, sources, state, earlierState, restartedAt, changedAt } = row;
  const when = (time: string): string => {
    const ms = Date.parse(time) - Date.parse(since);
    return `${humanDuration(Math.max(1_000, Math.abs(ms)))} ${ms < 0 ? 'before' : 'after'} the fault began`;
  };
  const target = server ? named(server) : host;
  const verb = sources.some(({ type }) => type === 'Setting') ? 'uses' : 'may use';
  // Any client can get a host into a log, so an error alone shows no dependency.
  const link = sources.every(({ type }) => type === 'Error')
    ? `An error of ${named(workload)} names ${target}`
    : `${named(workload)} ${verb} ${target} (${sourcesText(row)})`;
  const sentences = [
    `${link}, which ${stateText(earlierState ?? state)}.`,
    earlierState && 'It became Ready again.',
    changedAt && `It was changed ${when(changedAt)}.`,
    restartedAt && `One of its containers started ${when(restartedAt)}.`,
  ];
  return { text: sentences.filter(Boolean).join(' ') };
};

const ofWorker = ({ workload, state, errorClass, line }: Row<'workers'>): Observation => ({
  text: `The worker ${named(workload)} ${workerText(state)}${errorClass ? `, with an error${errorMeaning(errorClass)}` : ''}.`,
  quote: line,
});

const ofChecks = ({ checked }: IncidentInvestigation): readonly Observation[] =>
  [...Map.groupBy(checked, ({ what, result }) => `${what} ${result}`).values()].map((same) => {
    const { what, result } = same[0] as Row<'checked'>;
    const names = same.map(
      ({ workload, pods }) =>
        `${workload.replace(/.*\//, '')}${pods > 0 ? ` (${counted(pods, 'pod')})` : ''}`,
    );
    const subject = `the ${what === 'Logs' ? 'logs' : what} of ${names.join(', ')}`;
    return {
      text:
        result === 'Read' ? `Read ${subject}.` : `Did not read ${subject}: ${unreadText(result)}.`,
    };
  });

export const observationsOf = (found: IncidentInvestigation | undefined): readonly Observation[] =>
  found === undefined
    ? []
    : [
        ...found.dependencies.map((each) => ofDependency(each, found.since)),
        ...found.errors.map(ofError),
        ...(found.workers ?? []).map(ofWorker),
        ...found.fullClaims.map(({ workload, name }) => ({
          text: `${named(workload)} found no space on PersistentVolumeClaim ${name}.`,
        })),
        ...found.probes.map(ofProbe),
        ...ofChecks(found),
      ];

/** Picks the line for a summary. Any other error may be a coincidence, and needs its sentence beside it. */
export const mainLogLine = (
  found: IncidentInvestigation | undefined,
  { kind, name }: { readonly kind: string; readonly name: string },
): string | undefined =>
  found?.errors.find(({ workload, continues }) => continues && workload === `${kind}/${name}`)
    ?.line;
