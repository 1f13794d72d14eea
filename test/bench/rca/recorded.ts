// SPDX-License-Identifier: Apache-2.0
// Faults of real programs on a real node (test/fixtures/shop), asked every five seconds and without a policy.

import { basename } from 'node:path';
import { situationOf } from '../../../src/analysis/diagnosis/situation.ts';
import { requestsOf } from '../../../src/offline/backtest/recording.ts';
import { Replay } from '../../../src/offline/backtest/replay.ts';
import { RECORDINGS, readRecording } from '../../rig/cascade/recordings.ts';
import { cpuMs } from './case.ts';
import { foldersWith } from './files.ts';
import { EXPORT_MS } from './stage.ts';
import type { Trial } from './trials.ts';

/** A fault that was undone so long ago is over: the new pods are Ready, and their traces have come. */
const RECOVERY_MS = 60_000;

/** The names of all recordings. */
export const recordingNames = (): string[] =>
  foldersWith(RECORDINGS, 'truth.json').map((path) => basename(path));

/** Replays one. Every answer counts for the fault that began last; those before the first can only be harmful. */
export const recordedTrials = async (name: string): Promise<readonly Trial[]> => {
  const { truth, recording, changes } = await readRecording(name);
  const beganMs = cpuMs();
  const replay = new Replay([], changes, recording.fromMs);
  const situations = [situationOf(replay.engine.use, recording.fromMs)];
  let [askedMs, delayMs] = [cpuMs(), 0];
  for await (const job of requestsOf(recording)) {
    await replay.hear(job);
    if (job.receivedAtMs - situations.at(-1)!.nowMs < EXPORT_MS) continue;
    situations.push(situationOf(replay.engine.use, job.receivedAtMs));
    delayMs = Math.max(delayMs, cpuMs() - askedMs);
    askedMs = cpuMs();
  }
  await replay.finish();
  const eachMs = (cpuMs() - beganMs) / truth.faults.length;
  return truth.faults.map(({ kind, root, isOfRollout, from, to }, index) => {
    const onsetMs = Date.parse(from);
    const next = truth.faults[index + 1];
    const own = situations.filter(
      ({ nowMs }) =>
        (index === 0 || nowMs >= onsetMs) && (next === undefined || nowMs < Date.parse(next.from)),
    );
    return {
      root,
      isOfRollout,
      onsetMs,
      moments: own.map((situation) => ({
        situation,
        isHealthy: situation.nowMs <= onsetMs || situation.nowMs > Date.parse(to) + RECOVERY_MS,
      })),
      ...(isOfRollout && { kinds: ['Rollout'] as const }),
      id: `${name} ${kind} ${root}`,
      situation: own.findLast(({ nowMs }) => nowMs <= Date.parse(to))!,
      cpuMs: eachMs,
      delayMs,
    };
  });
};
