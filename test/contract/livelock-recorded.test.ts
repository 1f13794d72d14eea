// SPDX-License-Identifier: Apache-2.0
// Unmodified programs with stock instrumentation, and a real HPA: see test/fixtures/concurrency/README.md.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { deadlock } from '../../src/analysis/concurrency/deadlock/detector.ts';
import { livelock } from '../../src/analysis/concurrency/livelock/detector.ts';
import type { Report } from '../../src/offline/backtest/backtest.ts';
import { replayRecording, type Said } from '../rig/concurrency-replay.ts';
import { CannedTransport, say } from '../unit/cli/canned-cluster.ts';

const fixture = (name: string): string =>
  join(import.meta.dirname, `../fixtures/concurrency/${name}.jsonl.gz`);

const firingOf = (said: readonly Said[], detector: string): readonly Said[] =>
  said.filter(({ evidence }) => evidence.firing && evidence.detector === detector);

/** Every finding once, with the certainty that it had last. */
const findingsOf = (said: readonly Said[]) =>
  Object.fromEntries(
    said.flatMap(({ evidence: { concurrency = [] } }) =>
      concurrency.map(({ subject, certainty }) => [subject, certainty]),
    ),
  );

describe('recordings', () => {
  it('give a retry storm in Java, Python and Node.js, and nothing for single conflicts', async () => {
    const firing = firingOf(await replayRecording(fixture('pg-retry'), [livelock]), 'Livelock');
    expect(findingsOf(firing)).toEqual({
      'POST /bid/*': 'Proven',
      'POST /bid/:id': 'Proven',
      'POST /bid/<int:id>': 'Proven',
    });
    const FAULT_MS = 1_798_286_061_817;
    for (const { evidence } of firing)
      expect(evidence.symptom?.sinceMs).toBeGreaterThan(FAULT_MS - 100);
    expect(JSON.parse(JSON.stringify(firing))).toEqual(firing);
  });

  it('give the deadlocks that PostgreSQL broke with both routes, and no safe route', async () => {
    const said = await replayRecording(fixture('pg-deadlock'), [deadlock, livelock]);
    const firing = firingOf(said, 'Deadlock');
    expect(findingsOf(firing)).toEqual(
      Object.fromEntries(
        ['*', ':id', '<int:id>'].flatMap((id) => [
          [`POST /order/${id} and POST /restock/${id}`, 'Proven'],
          [`POST /pay/${id}`, 'Proven'],
        ]),
      ),
    );
    for (const { evidence } of firing)
      expect(evidence.deadlock).toMatchObject({ kind: 'Database', blockers: [] });
    expect(firingOf(said, 'Livelock')).toEqual([]);
  });

  it('give the offset of a poison message, and then that of a rebalance loop', async () => {
    const said = await replayRecording(fixture('kafka'), [livelock]);
    const firing = firingOf(said, 'Livelock');
    expect([...new Set(firing.map(({ evidence }) => evidence.measures['offset']))]).toEqual([
      123, 480,
    ]);
    expect(findingsOf(firing)).toEqual({
      'orders/1 (billing)': 'Proven',
      'orders/0 (billing)': 'Proven',
    });
  });

  it('give one fight in a backtest of the watch alone, and nothing while one writer scales', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'fight-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const policy = join(folder, 'policy.json');
    const spec = {
      targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
      triggers: [{ name: 'loops', livelock: {} }],
      actions: [{ name: 'restart', restart: {} }],
    };
    const type = { apiVersion: 'homeostat.dev/v1alpha1', kind: 'HealingPolicy' };
    writeFileSync(policy, JSON.stringify({ ...type, metadata: { name: 'all' }, spec }));
    const argv = [
      'backtest',
      `--policy=${policy}`,
      `--objects=${fixture('fight')}`,
      '--output=json',
    ];
    const { out, complaint } = await say(new CannedTransport([], []), argv);
    expect(complaint).toBe('');
    const { incidents, actions } = JSON.parse(out) as Report;
    expect([incidents.length, actions]).toEqual([1, []]);
    const text = JSON.stringify(incidents);
    expect(text).toMatch(/argocd-controller.*kube-controller-manager/);
    expect(text).not.toContain('kubectl sets');
  });
});
