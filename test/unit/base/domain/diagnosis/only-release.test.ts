// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { ChangeCheckInput } from '../../../../../src/base/domain/diagnosis/changes/facts.ts';
import { isOnlyRelease } from '../../../../../src/base/domain/diagnosis/changes/program-fit.ts';

const edit = (atS: number, field: string) => ({
  role: 'cause',
  change: {
    kind: 'Template',
    operation: 'Updated',
    atMs: 1_000 * atS,
    effectiveMs: 1_000 * atS,
    fields: [{ path: `spec.template.${field}` }],
  },
});

it.each([
  [260, 230, true],
  [200, 230, false],
])(
  'a release with a restart after %d s and a fault after %d s is the only one: %s',
  (restartS, onsetS, expected) => {
    const all = [
      edit(0, 'spec.containers[app].image'),
      edit(restartS, 'metadata.annotations.restartedAt'),
    ];
    const fault = { onsetMs: 1_000 * onsetS, untilMs: 1_000 * onsetS };
    expect(isOnlyRelease({ ...all[0], all, fault } as unknown as ChangeCheckInput)).toBe(expected);
  },
);
