// SPDX-License-Identifier: Apache-2.0
/** The console on replayed recordings: the same screens at any time of the past, without a cluster. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { VERSION } from '../../base/version.ts';
import type { RecordingInfo } from '../../console/model/session.ts';
import { MAP_WINDOW_MS, type Reader } from '../../console/reader.ts';
import { Refused } from '../../console/request-checks.ts';
import type { Backend } from '../../console/server.ts';
import { firstRows } from '../../console/views/parts.ts';
import { countPods, MAX_LISTED, ownPods, troubledFirst } from '../../console/views/pods.ts';
import { guardedActions } from '../../control/registered.ts';
import { backtest, type Question, type Report } from '../../offline/backtest/backtest.ts';
import { placeOf } from '../../offline/backtest/past-cluster.ts';
import { Tape } from '../../offline/backtest/tape.ts';
import type { Cluster } from '../cluster.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { gatherWhy } from '../gather-why.ts';
import { findOnlyWatched } from '../only-watched.ts';
import type { Answer } from '../subcommand.ts';
import { LISTED, workloadNotFound, workloadTypeOf } from './kinds.ts';
import type { ConsoleOptions } from './options.ts';
import { serveConsole } from './serve.ts';

/** A recording that was replayed. */
export interface Replayed {
  readonly info: RecordingInfo;
  readonly report: Report;
  readonly tape: Tape;
}

/** The replay decides on the last requests in one more round. */
const LAST_ROUND_MS = 2_000;

const NOTES = [
  'This is a replay in DryRun mode: it shows what Homeostat would have done, and the recording continues without those actions.',
];

const eventsOf = ({ incidents, actions }: Report): RecordingInfo['events'] =>
  [
    ...incidents.flatMap(({ spec, target, time, resolvedTime }) => [
      { kind: 'incident' as const, label: `${spec.detector} in ${target}`, time },
      { kind: 'resolved' as const, label: `Resolved: ${target}`, time: resolvedTime ?? '' },
    ]),
    ...actions.map(({ action, target, time }) => ({
      kind: 'action' as const,
      label: `Would ${action} ${target}`,
      time,
    })),
  ]
    .filter(({ time }) => time !== '')
    // Times are written in whole seconds: a moment later it has certainly happened.
    .map(({ time, ...event }) => ({ ...event, atMs: Date.parse(time) + 1_000 }))
    .sort((a, b) => a.atMs - b.atMs);

/** Replays a recording, and keeps its history. */
export const replayForConsole = async (
  question: Question,
  names: Pick<RecordingInfo, 'name' | 'title' | 'description'>,
): Promise<Replayed> => {
  const [fromMs, toMs] = [
    Math.floor(question.recording.fromMs),
    Math.ceil(question.recording.toMs) + LAST_ROUND_MS,
  ];
  const tape = new Tape({ fromMs, toMs }, MAP_WINDOW_MS);
  const report = await backtest({ ...question, tape });
  const events = eventsOf(report).map((each) => ({ ...each, atMs: Math.min(each.atMs, toMs) }));
  return { info: { ...names, fromMs, toMs, events }, report, tape };
};

/** Lists as an API server would. `gatherWhy` checks owners itself, so label selectors need not be applied. */
const pastCluster = (
  tape: Pick<Tape, 'objectsAt'>,
  namespace: string,
  atMs: UnixMs,
): Pick<Cluster, 'list' | 'namespace'> => ({
  namespace,
  list: async ({ type, fieldSelector }) => {
    const [, name] = /^metadata\.name=(.*)$/.exec(fieldSelector ?? '') ?? [];
    const items = tape
      .objectsAt(type.resource, atMs)
      .filter(({ metadata }) => (metadata.namespace ?? namespace) === namespace)
      .filter(({ metadata }) => (name ?? metadata.name) === metadata.name);
    return { items, missing: '' };
  },
});

/** Reads the objects and telemetry of an operator in this process. @param fromMs when its telemetry began */
export const offlineReader = (
  tape: Pick<Tape, 'frameAt' | 'objectsAt' | 'seriesAt'>,
  fromMs: UnixMs,
  nowMs: UnixMs,
): Omit<Reader, 'source' | 'may'> => {
  const frame = tape.frameAt(nowMs);
  const podsIn = (namespace: string) =>
    tape.objectsAt('pods', nowMs).filter(({ metadata }) => metadata.namespace === namespace);
  return {
    nowMs,
    problems: async () => [],
    list: async (kind) => {
      const objects = tape.objectsAt(LISTED[kind].resource, nowMs);
      // A recording need not include the operator's namespace.
      const isHome =
        kind === 'namespaces' && objects.every(({ metadata }) => metadata.name !== DEFAULT_PLACE);
      return { value: isHome ? [...objects, { metadata: { name: DEFAULT_PLACE } }] : objects };
    },
    coverage: async () => ({ value: { rows: frame?.coverage ?? [], omitted: 0 } }),
    graph: async () => {
      const untilMs = frame?.atMs ?? nowMs;
      return {
        value: {
          ...(frame?.graph.graph ?? { nodes: [], edges: [] }),
          sinceMs: Math.max(untilMs - MAP_WINDOW_MS, Math.min(fromMs, untilMs - 1_000)),
          untilMs,
          omittedEdges: frame?.graph.omitted ?? 0,
          workloads: frame?.services ?? [],
        },
      };
    },
    series: async (query) => ({ value: tape.seriesAt(query, nowMs) }),
    podTotals: async (namespace) => ({ value: countPods(podsIn(namespace)) }),
    podRows: async (workload) => {
      const pods = ownPods(workload, podsIn(workload.namespace), nowMs).sort(troubledFirst);
      const rows = pods.map(({ row }) => row);
      return { value: firstRows(rows, MAX_LISTED) };
    },
    why: async (workload) => {
      const { namespace, name } = workload;
      const type = workloadTypeOf(workload);
      const object = tape
        .objectsAt(placeOf(workload).resource, nowMs)
        .find(({ metadata }) => metadata.namespace === namespace && metadata.name === name);
      const past = pastCluster(tape, namespace, nowMs);
      const found =
        type && object ? { type, object } : await findOnlyWatched(past, `${workload.kind}/${name}`);
      if (found === undefined) return workloadNotFound(workload);
      const history = async () => ({ pages: [], problem: '' });
      const place = { operator: DEFAULT_PLACE, nowMs, history };
      const { facts } = await gatherWhy(past, found, place);
      return { value: { facts, missing: [] } };
    },
  };
};

const readerOf = (
  all: readonly Replayed[],
  { info, report, tape }: Replayed,
  nowMs: UnixMs,
): Reader => {
  const recordings = all.map((each) => each.info);
  return {
    ...offlineReader(tape, info.fromMs, nowMs),
    source: async () => ({ kind: 'recording', recordings, notes: [...NOTES, ...report.notes] }),
    may: async () => ({
      isAllowed: false,
      message: 'A recording cannot be changed.',
      command: null,
    }),
    skippedGuards: ({ name }) =>
      [...report.blocked, ...report.actions].findLast(
        ({ incident, time }) => incident === name && Date.parse(time) <= nowMs,
      )?.notJudged ?? {},
  };
};

/** Reads recordings; the first is the default. */
export const recordingBackend = (
  all: readonly Replayed[],
  { program, traceUrl }: { readonly program: string; readonly traceUrl: string | null },
): Backend => ({
  settings: {
    program,
    traceUrl,
    version: VERSION,
    operatorNamespace: DEFAULT_PLACE,
    scope: null,
    isRecording: true,
    actions: guardedActions,
  },
  writers: null,
  revision: null,
  reader: ({ recording, at }) => {
    const found = all.find(({ info }) => (recording ?? info.name) === info.name);
    if (found === undefined) throw new Refused(404, `there is no recording named ${recording}`);
    const { fromMs, toMs } = found.info;
    return readerOf(all, found, Math.min(toMs, Math.max(fromMs, Math.round(at ?? toMs))));
  },
});

/** Serves the console on recordings. @throws Failure */
export const serveRecordings = (
  all: readonly Replayed[],
  program: string,
  { port, traceUrl }: ConsoleOptions,
): Promise<Answer> =>
  serveConsole(recordingBackend(all, { program, traceUrl }), { port, subject: 'the replay' });
