// SPDX-License-Identifier: Apache-2.0
// What real etcd answered and counted during each fault of the lab, replayed before the whole loop on a virtual clock.
// The recorded group does not react, so only the first move is judged.
import { expect, it } from 'vitest';
import { QuorumWorld } from '../../model/quorum-world.ts';
import { readRecording } from '../../rig/lab/recording.ts';
import { FAULTS } from '../../rig/lab/scenarios.ts';
import { replay } from './replay.ts';

const cases = [...FAULTS]
  .filter(([fault]) => /^S\d$/.test(fault))
  .map(([fault, scenario]) => ({ fault, size: 3, ...scenario }));

it.each(cases)('$fault of $size, $what: $verdict', async ({ fault, size, verdict, needsMove }) => {
  const recording = readRecording(fault, size);
  const { status, verdicts } = await replay(new QuorumWorld(size, {}), recording.frames);
  expect(status.verdict, JSON.stringify(status)).toBe(verdict);
  expect([...verdicts].filter((each) => ![undefined, 'Unknown', 'Healthy'].includes(each))).toEqual(
    [verdict],
  );
  expect(status.moves[0]?.to).toBe(needsMove && `etcd-${recording.cast.rest[0]}`);
});
