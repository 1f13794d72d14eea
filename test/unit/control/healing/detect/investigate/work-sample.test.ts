// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { workSampleOf } from '../../../../../../src/control/healing/detect/investigate/workers/work-sample.ts';

it.each([
  ['completed', 0],
  ['started', 1],
])('tells jobs apart whose ids begin again with a new broker: the last has %s', (end, open) => {
  const ids = [120, 7, 7].flatMap((length) => Array.from({ length }, (_, at) => at + 1));
  const lines = ids.flatMap((id, at) =>
    ['started', 'completed'].map((word) => ({ atMs: 2_000 * at, text: `Job ${id} ${word}` })),
  );
  const logged = end === 'started' ? lines.slice(0, -1) : lines;
  expect(workSampleOf(logged, 400_000).longJobs).toHaveLength(open);
});
