// SPDX-License-Identifier: Apache-2.0
// The baselines and memory histories that a release saved survive the upgrade.

import { expect, it } from 'vitest';
import { createEngine } from '../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import type { SavedSignals } from '../../../src/analysis/signals/saved-signals.ts';
import { WindowStore } from '../../../src/analysis/windows/window-store.ts';
import type { SavedTemplates } from '../../../src/analysis/workloads/templates.ts';
import { inProcessAnalysis } from '../../../src/offline/simulate/in-process-analysis.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { type Checkpoint, decode, expand } from '../../../src/operator/checkpoint/format.ts';
import { restore, save } from '../../../src/operator/checkpoint/transfer.ts';
import { releasedCheckpoint } from '../../fixtures/released/read-released.ts';

const CHECKPOINTS = [
  ['3cc8642', '3b2495a4-0480-40b3-ac92-ae03cf6a210c', 1_798_426_037_899, 8],
  ['d81a48d', 'feb6a2e2-c455-46c0-b021-fa9e88f7d13e', 1_798_595_527_479, 16],
  ['81d9290', 'd37be7c7-ee84-4e82-bb78-dfc907dc4200', 1_798_717_585_824, 29],
  ['ec66517', '62a45df8-f1b2-48ef-968b-bae319e6402f', 1_798_822_949_821, 4],
  ['e83616e', 'bde64f5f-141e-49f2-8805-5febe213899c', 1_798_937_524_432, 6],
  ['71509df', 'model', 1_772_529_000_000, 3],
  ['cbc590c', 'model', 1_772_410_801_000, 3],
] as const;

/** What was saved of a workload, or of a container. */
interface Entry {
  readonly uid?: string;
  readonly flows?: SavedSignals;
  readonly templates?: SavedTemplates;
  readonly podUid?: string;
  readonly container?: string;
  readonly startedMs?: number;
}

const entriesIn = async (pieces: readonly Buffer[]) =>
  (await Promise.all(pieces.map(expand)))
    .flatMap((text) => text.split('\n').filter(Boolean))
    .map((line) => JSON.parse(line) as Entry);

const uidOf = ({ uid, podUid }: Entry): string => uid ?? podUid!;

/** An entry is restored only if its workload or container still runs. */
const runningFor = (entry: Entry, savedMs: number) => {
  const { flows, templates, container = 'app', startedMs = savedMs - 40_000 } = entry;
  const uid = uidOf(entry);
  const unnamed = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    namespace: 'shop',
    name: uid,
    uid,
  } as const;
  const workload = flows?.parties[0]?.workload ?? unnamed;
  return {
    ref: { pod: { namespace: workload.namespace, name: workload.name, uid }, workload, container },
    memoryLimitBytes: null,
    restartCount: 0,
    templateHash: templates?.rollout.template ?? '',
    podReady: true,
    lastTermination: null,
    startedAtMs: startedMs,
    podCreatedAtMs: startedMs,
  };
};

it.each(CHECKPOINTS)(
  'restores the checkpoint of %s, and saves the same baselines again',
  async (release, installation, savedMs, restored) => {
    const clock = new VirtualClock(savedMs + 20_000);
    const parts = releasedCheckpoint(release).map((bytes) =>
      decode(bytes, `${installation}/homeostat`, clock.wallMs()),
    );
    expect(parts).toMatchObject(Array(3).fill({ savedMs }));
    const pieces = (parts as Checkpoint[]).flatMap((part) => part.pieces);
    const stored = (await entriesIn(pieces)).filter(({ uid }) => uid !== '');
    expect(await entriesIn(pieces)).toHaveLength(restored);

    const engine = createEngine({ detectors: DETECTORS });
    for (const entry of stored)
      engine.apply([
        { kind: 'upsert', podUid: uidOf(entry), containers: [runningFor(entry, savedMs)] },
      ]);
    const containers = stored.flatMap(({ podUid, container }) =>
      podUid ? `${podUid}/${container}` : [],
    );
    const trigger = { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' };
    engine.bind([{ trigger, detector: 'MemoryLeak', params: {}, containers }]);
    const ports = { analysis: inProcessAnalysis(engine, clock), clock };
    const counts = await restore(ports, pieces, new AbortController().signal);
    expect(counts).toEqual({ restored, invalid: 0 });

    const saved = await save(ports, { parts: 1, partBytes: 2 ** 20, ms: 1 });
    const again = await entriesIn(saved.parts.flat());
    for (const { uid, flows, templates } of stored.filter((each) => each.flows)) {
      expect(again.find((each) => each.uid === uid)).toMatchObject({
        flows: { operations: flows?.operations },
        ...(templates && { templates }),
      });
    }
    // A memory history is saved again only together with new samples.
    const windows = [...engine.use(WindowStore).windows.values()];
    expect(windows.filter((each) => each.restored)).toHaveLength(containers.length);
  },
);
