// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { livesOf } from '../../../../src/offline/backtest/lives.ts';
import { withoutOtherClusters } from '../../../../src/offline/backtest/other-clusters.ts';
import type { Heard } from '../../../../src/offline/backtest/recording.ts';
import { list, pod, replicaSet, START_MS, workload } from './past.ts';

const [OLD, NEW, OTHER] = ['web-bbbbb-11111', 'web-ccccc-11111', 'web-ccccc-22222'];
const LIVES = livesOf([
  list(workload(1), replicaSet('bbbbb', -9_000), replicaSet('ccccc', 500, '2'), pod(NEW, 500)),
]);

const heard = (name: string, from: number, to: number, labels = {}, exporter = 'Istio'): Heard => ({
  namespace: 'shop',
  name,
  uid: '',
  requests: 10,
  origins: [{ exporter, labels }],
  firstMs: START_MS + 1_000 * from,
  lastMs: START_MS + 1_000 * to,
});

const kept = (pods: readonly Heard[], lives = LIVES) => {
  const items = { traces: 0, metrics: 0, logs: 0 };
  const recording = { files: [], notes: [], fromMs: START_MS, toMs: START_MS + 1e6, items, pods };
  const { pods: own, notes } = withoutOtherClusters(recording, lives);
  return { names: own.map(({ name }) => name), note: notes.join() };
};

describe('a pod that only telemetry knows', () => {
  it.each([
    ['cluster', { cluster: 'prod' }, { cluster: 'test' }, 'Istio'],
    ['cluster', { cluster: 'prod' }, { cluster: 'test' }, 'Micrometer'],
    ['cluster', { cluster: 'prod' }, {}, 'Istio'],
    ['cluster', {}, { cluster: 'test' }, 'Istio'],
    ['env', { env: 'prod' }, { env: 'test' }, 'Istio'],
  ])(
    'is left out by %s if the listed ones have %o and it has %o from %s',
    (label, own, other, exporter) => {
      const pods = [
        heard(OLD, 0, 510, own),
        heard(NEW, 500, 1_000, own),
        heard(OTHER, 400, 700, other, exporter),
      ];
      expect(kept(pods)).toEqual({
        names: [OLD, NEW],
        note: expect.stringContaining(`\`${label}\``),
      });
    },
  );

  it('is left out without objects if another cluster has the workload too', () => {
    const pods = [
      heard(NEW, 0, 900, { cluster: 'prod' }),
      heard(OTHER, 0, 900, { cluster: 'test' }),
    ];
    expect(kept(pods, [])).toEqual({
      names: [],
      note: expect.stringContaining('--prometheus-match-labels'),
    });
  });

  it('is left out without any label only if it still runs beside all pods of its ReplicaSet', () => {
    const until = (to: number) => kept([heard(NEW, 500, 1_000), heard(OTHER, 500, to)]).names;
    expect([until(1_000), until(700)]).toEqual([[NEW], [NEW, OTHER]]);
  });

  it('stays if it ended before the label was introduced', () => {
    const pods = [heard(OLD, 0, 400), heard(NEW, 500, 1_000, { cluster: 'prod' })];
    expect(kept(pods)).toEqual({ names: [OLD, NEW], note: '' });
  });
});
