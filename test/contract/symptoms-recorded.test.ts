// SPDX-License-Identifier: Apache-2.0
/** The detectors of workloads on what real programs sent from the real node. */
import { expect, it, vi } from 'vitest';
import { hasCleared, subjectKey } from '../../src/base/domain/evidence/evidence.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { requestsOf } from '../../src/offline/backtest/recording.ts';
import { Replay } from '../../src/offline/backtest/replay.ts';
import { ofLength } from '../length.ts';
import { readRecording } from '../rig/cascade/recordings.ts';

const FIELDS = [
  'crashLoop',
  'errorRate',
  'latency',
  'requestRate',
  'rolloutRegression',
  'slowQuery',
];
const selector = { matchExpressions: [{ key: 'unwatched', operator: 'DoesNotExist' }] };
const spec = healingPolicySpecSchema.parse({
  mode: 'Observe',
  targets: [{ name: 'all', kind: 'Deployment', selector }],
  triggers: FIELDS.map((field) => ({ name: field.toLowerCase(), [field]: {} })),
  actions: [{ name: 'restart', restart: {} }],
});

it.each(ofLength([3], [1, 2, 3, 4]))(
  'faults-%d: each fault fires, nothing else does, and all clears',
  async (number) => {
    const { truth, recording, changes } = await readRecording(`faults-${number}`);
    const metadata = { name: 'all', namespace: truth.namespace };
    const policy = { apiVersion: 'homeostat.dev/v1alpha1', kind: 'HealingPolicy', metadata, spec };
    const replay = new Replay([policy], changes, recording.fromMs);
    const { mock } = vi.spyOn(replay.engine, 'tick');
    for await (const job of requestsOf(recording)) await replay.hear(job);
    await replay.finish();

    const open = new Map<string, { readonly subject: string; readonly cause: unknown }>();
    const causes = new Set<unknown>();
    for (const [at, [nowMs]] of mock.calls.entries()) {
      // What happens at the end of a fault is reported up to 10 s later.
      const fault = truth.faults.find(
        ({ from, to }) => nowMs > Date.parse(from) && nowMs < Date.parse(to) + 10_000,
      );
      for (const evidence of mock.results[at]!.value) {
        const subject = subjectKey(evidence);
        const key = `${evidence.detector} ${subject}`;
        if (hasCleared(evidence)) open.delete(key);
        if (!evidence.firing || open.has(key)) continue;
        // That a call got no response is known later still. It joins the Incident that its workload has.
        const earlier = evidence.measures['refused']
          ? [...open.values()].find((each) => each.subject === subject)
          : undefined;
        const cause = fault ?? earlier?.cause ?? evidence.summary;
        open.set(key, { subject, cause });
        causes.add(cause);
      }
    }
    expect([...causes]).toEqual(truth.faults);
    expect([...open]).toEqual([]);
  },
);
