// SPDX-License-Identifier: Apache-2.0
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { requestsOf, surveyRecording } from '../../src/offline/backtest/recording.ts';
import { readRecording } from '../rig/cascade/recordings.ts';
import { startCollector } from '../rig/collector/collector.ts';

const survey = (path: string) => surveyRecording([path], () => undefined);

it('a backtest reads every format of the file exporter, with all signals in one file', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'file-exporter-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const exporters = {
    'file/1': { path: join(folder, '1'), compression: 'zstd' },
    'file/2': { path: join(folder, '2'), format: 'proto' },
    'file/3': { path: join(folder, '3'), format: 'proto', compression: 'zstd' },
  };
  const pipeline = { receivers: ['otlp'], exporters: Object.keys(exporters) };
  const collector = await startCollector({
    configs: ({ http }) => [
      {
        receivers: { otlp: { protocols: { http: { endpoint: `127.0.0.1:${http}` } } } },
        exporters,
        service: { pipelines: { traces: pipeline, metrics: pipeline, logs: pipeline } },
      },
    ],
  });
  const { recording: sent } = await readRecording('bad-rollout');
  for await (const { signal, body } of requestsOf(sent)) {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    await (await fetch(`http://127.0.0.1:${collector.ports.http}/v1/${signal}`, request)).text();
  }
  await collector.stop();
  expect(Math.min(...Object.values(sent.items))).toBeGreaterThan(100);
  for (const { path } of Object.values(exporters)) {
    expect(await survey(path)).toEqual({ ...sent, files: expect.anything() });
  }
});
