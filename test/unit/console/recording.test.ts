// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { questionOf } from '../../../src/cli/backtest/question.ts';
import type { Asked } from '../../../src/cli/subcommand.ts';
import {
  type Replayed,
  recordingBackend,
  replayForConsole,
} from '../../../src/cli/ui/recording.ts';
import type { ViewName } from '../../../src/console/model/protocol.ts';
import { readView } from '../../../src/console/screens.ts';
import { backtest } from '../../../src/offline/backtest/backtest.ts';
import { CannedTransport, say } from '../cli/canned-cluster.ts';

const LEAK = join(import.meta.dirname, '../../fixtures/leak');
const options = {
  policy: `${LEAK}/policy.yaml`,
  otlp: [`${LEAK}/otlp.pb.zst`],
  objects: [`${LEAK}/objects`],
};
const question = () => questionOf({ options, progress: () => undefined } as unknown as Asked);

let replayed: Replayed;
beforeAll(async () => {
  replayed = await replayForConsole(await question(), { name: 'leak', title: '', description: '' });
}, 120_000);

const view = <Name extends ViewName>(name: Name, at: number | undefined, params = {}) => {
  const { reader, settings } = recordingBackend([replayed], {
    program: 'homeostat',
    traceUrl: null,
  });
  return readView(name, params, { reader: reader({ at }), settings });
};

it('replays as the report does', async () => {
  expect(replayed.report).toEqual(await backtest(await question()));
});

it('shows each time as it was, and nothing of what came later', async () => {
  const atMs = replayed.info.events[0]?.atMs ?? 0;
  expect((await view('overview', atMs - 5_000)).broken.value?.rows).toEqual([]);
  const [id] = (await view('overview', atMs)).broken.value?.rows ?? [];
  const lastSampleMs = async (at?: number) => {
    const [plot] = (await view('incident', at, id)).incident.value?.plots.value ?? [];
    return plot?.timesMs[plot.series[0]?.values.findLastIndex((value) => value !== null) ?? -1];
  };
  expect(await lastSampleMs(atMs)).toBeLessThanOrEqual(atMs);
  expect(await lastSampleMs()).toBeGreaterThan(atMs + 20_000);
  const { incident } = await view('incident', undefined, id);
  expect(incident.value?.guards?.rows).toContainEqual(
    expect.objectContaining({ id: 'corroborated', verdict: 'notEvaluated' }),
  );
  const { timeline, memory } = await view('workload', undefined, id?.workload);
  expect(timeline.value?.rows.map(({ lane }) => lane)).toEqual(['homeostat', 'rollouts']);
  expect(memory.value).toHaveLength(1);
});

it.each([
  ['ui', '--port=70000'],
  ['ui', '--trace-url=javascript:{traceId}'],
  ['ui', '--trace-url=https://traces.example/'],
  ['ui', '--operator-url=localhost:8081'],
  ['demo', '--port=8080'],
  ['demo', 'surge', '--ui'],
  ['backtest', '--ui', '--against=old.yaml'],
])('refuses %s %s before it starts', async (...argv) => {
  expect(await say(new CannedTransport([]), argv)).toMatchObject({ code: 2, out: '' });
});
