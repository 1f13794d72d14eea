// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { withoutEarlyLeaks } from '../../../../src/analysis/diagnosis/early-leaks.ts';
import type { Family } from '../../../../src/analysis/diagnosis/finding.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { search, seen } from './situations.ts';

it.each<[readonly Family[], number, number, boolean]>([
  [['ownErrors'], 50, 0, false],
  [['silence'], 95, 30, false],
  [['ownErrors'], 95, 0, true],
  [['ownErrors', 'crash'], 50, 0, true],
  [['selfTime'], 50, 0, true],
])(
  'with %j, %i percent used and an onset %i minutes ago, the leak counts: %s',
  (families, used, ago, counts) => {
    const leak = {
      subject: { workload: search.workload },
      newestSampleMs: 0,
      measures: {
        floorBytes: used,
        limitBytes: 100,
        slopeBytesPerSecond: 1 / 60,
        ttoMedianTimeToOomMs: (100 - used) * 60_000,
      },
    } as unknown as Evidence;
    const findings = ['leak' as const, ...families].map((each) =>
      seen(search, each, { onsetMs: -ago * 60_000 }),
    );
    expect(withoutEarlyLeaks(findings, [leak])).toEqual(findings.slice(counts ? 0 : 1));
  },
);
