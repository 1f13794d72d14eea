// SPDX-License-Identifier: Apache-2.0
/**
 * The deadlock detector on what Tomcat, Flask and Express sent with stock instrumentation while they deadlocked. The
 * recordings are cut to the minutes around the fault, without internal spans and the attributes and metrics that are
 * not read. Those of threads and pools begin with a lock held for 10 s or a table locked for 15 s.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { deadlock } from '../../src/analysis/concurrency/deadlock/detector.ts';
import { hasCleared } from '../../src/base/domain/evidence/evidence.ts';
import { replayRecording, type Truth } from '../rig/concurrency-replay.ts';

it.each([
  { name: 'jvm-deadlock', kind: 'Threads', heals: false },
  { name: 'python-deadlock', kind: 'Threads', heals: true },
  { name: 'node-pool', kind: 'Pool', heals: false },
  { name: 'jvm-pool', kind: 'Pool', heals: true },
  { name: 'pg-holder', kind: 'LockHolder', heals: true },
  { name: 'call-cycle', kind: 'Cycle', heals: false },
  { name: 'call-cycle-probed', kind: 'Cycle', heals: true },
])(
  '$name: names the blockers within a minute, and no other pod',
  { timeout: 120_000 },
  async ({ name, kind, heals }) => {
    const folder = join(import.meta.dirname, '../fixtures/concurrency', name);
    const truth = JSON.parse(readFileSync(join(folder, 'truth.json'), 'utf8')) as Truth;
    const fault = truth.phases.find(({ what }) => what.startsWith('fault'))!;
    const bothSides = truth.pods
      .filter((pod) => pod.readyAt < fault.at && !pod.name.startsWith('gateway'))
      .map((pod) => pod.name);
    const guilty = fault.pod === undefined ? bothSides : [fault.pod];

    const said = await replayRecording(folder, [deadlock]);
    const firing = said.filter(({ evidence }) => evidence.firing);
    expect(firing[0]!.atMs - fault.at).toBeGreaterThan(0);
    expect(firing[0]!.atMs - fault.at).toBeLessThan(60_000);
    expect(firing[0]!.evidence.deadlock?.witnesses).toContain('lab/gateway');
    const found = firing.map(({ evidence }) => evidence.deadlock!);
    expect(new Set(found.map((each) => each.kind))).toEqual(new Set([kind]));
    const blamed = found.flatMap(({ blockers }) => blockers.map(({ pod }) => pod.name));
    expect(new Set(blamed)).toEqual(new Set(guilty));

    const { workload } = firing[0]!.evidence.subject;
    const last = said.findLast(({ evidence }) => evidence.subject.workload?.uid === workload?.uid)!;
    expect(hasCleared(last.evidence)).toBe(heals);
    // It fires without a pause, although HikariCP's timeout lets some requests through, or a waiter is replaced.
    const own = said.filter(({ evidence }) => evidence.subject.workload?.uid === workload?.uid);
    expect(own.map(({ evidence }) => Number(evidence.firing)).join('')).toMatch(/^0+1+0*$/);
  },
);
