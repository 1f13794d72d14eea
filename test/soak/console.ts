// SPDX-License-Identifier: Apache-2.0
/** Shows an episode in the console, at any of its times. */

import { timeText } from '../../src/base/domain/runtime/clock.ts';
import { recordingBackend } from '../../src/cli/ui/recording.ts';
import { pageAssets } from '../../src/console/page-assets.ts';
import { MAP_WINDOW_MS } from '../../src/console/reader.ts';
import { type Backend, startConsole } from '../../src/console/server.ts';
import { Tape } from '../../src/offline/backtest/tape.ts';
import { type Episode, START_MS } from './episode.ts';
import type { Examined } from './examine.ts';
import { timeOf } from './oracles/oracle.ts';
import { labelOf } from './story.ts';

const msOf = (second: number): number => START_MS + 1_000 * second;

/** An empty tape for an episode. */
export const tapeFor = ({ seconds }: Episode): Tape =>
  new Tape({ fromMs: START_MS, toMs: msOf(seconds) }, MAP_WINDOW_MS);

const marksOf = ({ recorder: { incidents, actions } }: Examined) => {
  const byIncident = [...Map.groupBy(incidents, ({ object }) => object.metadata.uid).values()];
  const marks = byIncident.flatMap((versions) => {
    const [{ atS, object }, last] = [versions[0]!, versions.at(-1)!];
    const label = `${object.spec.detector} in ${object.spec.subject.workload.name}`;
    const end = { kind: 'resolved' as const, label: `Resolved: ${label}`, atS: last.atS };
    return [
      { kind: 'incident' as const, label, atS },
      ...(last.object.status?.state === 'Resolved' ? [end] : []),
    ];
  });
  return [
    ...marks,
    ...actions.map(({ type, service, atS }) => ({
      kind: 'action' as const,
      label: `${type} of ${service}`,
      atS,
    })),
  ]
    .map(({ atS, ...mark }) => ({ ...mark, atMs: msOf(atS + 1) }))
    .sort((one, other) => one.atMs - other.atMs);
};

/** Starts the console on a free port of the loopback interface. */
export const showInConsole = async (run: Examined, tape: Tape) => {
  const { episode, world } = run;
  const [fromMs, toMs] = [START_MS, msOf(world.nowS)];
  const truth = episode.events.map(
    (event) => `${timeOf(event.atS)} ${labelOf(event)} on ${event.service}`,
  );
  const names = {
    name: 'soak',
    title: `Seed ${episode.seed}`,
    description: `What really happens: ${truth.join('; ')}.`,
  };
  const info = { ...names, fromMs, toMs, events: marksOf(run) };
  const recording = { from: timeText(fromMs), to: timeText(toMs), traces: 0, metrics: 0, logs: 0 };
  const report = { recording, incidents: [], actions: [], blocked: [], notes: [] };
  const replay = recordingBackend([{ info, report, tape }], {
    program: 'homeostat',
    traceUrl: null,
  });
  // A backtest's note says that no action was taken, which is not so here.
  const notes = ['This is a simulation, and its actions were carried out.'];
  const backend: Backend = {
    ...replay,
    reader: (asked) => ({
      ...replay.reader(asked),
      source: async () => ({ kind: 'recording', recordings: [info], notes }),
    }),
  };
  return startConsole(backend, await pageAssets(), 0);
};
