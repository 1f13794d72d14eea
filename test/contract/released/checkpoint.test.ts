// SPDX-License-Identifier: Apache-2.0
// The baselines that a release saved survive the upgrade.

import { expect, it } from 'vitest';
import { createEngine } from '../../../src/analysis/engine.ts';
import type { SavedSignals } from '../../../src/analysis/signals/saved-signals.ts';
import type { SavedTemplates } from '../../../src/analysis/workloads/templates.ts';
import { inProcessAnalysis } from '../../../src/offline/simulate/in-process-analysis.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { type Checkpoint, decode, expand } from '../../../src/operator/checkpoint/format.ts';
import { restore, save } from '../../../src/operator/checkpoint/transfer.ts';
import { releasedCheckpoint } from '../../fixtures/released/read-released.ts';

const INSTALLATION = '3b2495a4-0480-40b3-ac92-ae03cf6a210c/homeostat';
const SAVED_MS = 1_798_426_037_899;

const entriesIn = async (pieces: readonly Buffer[]) =>
  (await Promise.all(pieces.map(expand)))
    .flatMap((text) => text.split('\n').filter(Boolean))
    .map(
      (line) =>
        JSON.parse(line) as { uid: string; flows?: SavedSignals; templates?: SavedTemplates },
    );

it('restores the checkpoint of 3cc8642, and saves the same baselines again', async () => {
  const clock = new VirtualClock(SAVED_MS + 20_000);
  const parts = releasedCheckpoint('3cc8642').map((bytes) =>
    decode(bytes, INSTALLATION, clock.wallMs()),
  );
  expect(parts).toMatchObject(Array(3).fill({ savedMs: SAVED_MS }));
  const pieces = (parts as Checkpoint[]).flatMap((part) => part.pieces);
  const stored = (await entriesIn(pieces)).filter(({ uid }) => uid !== '');

  const engine = createEngine({ detectors: [] });
  for (const { uid, flows, templates } of stored) {
    const workload = flows!.parties[0]!.workload!;
    const pod = { namespace: workload.namespace, name: workload.name, uid };
    const container = {
      ref: { pod, workload, container: 'app' },
      memoryLimitBytes: null,
      restartCount: 0,
      templateHash: templates?.rollout.template ?? '',
      podReady: true,
      lastTermination: null,
      startedAtMs: SAVED_MS - 40_000,
      podCreatedAtMs: SAVED_MS - 40_000,
    };
    engine.apply([{ kind: 'upsert', podUid: uid, containers: [container] }]);
  }
  const ports = { analysis: inProcessAnalysis(engine, clock), clock };
  const counts = await restore(ports, pieces, new AbortController().signal);
  expect(counts).toEqual({ restored: 8, invalid: 0 });

  const saved = await save(ports, { parts: 1, partBytes: 2 ** 20, ms: 1 });
  const again = await entriesIn(saved.parts.flat());
  for (const { uid, flows, templates } of stored) {
    expect(again.find((each) => each.uid === uid)).toMatchObject({
      flows: { operations: flows?.operations },
      ...(templates && { templates }),
    });
  }
});
