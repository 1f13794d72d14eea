// SPDX-License-Identifier: Apache-2.0
// Users choose a version of the recommended policy so that an upgrade changes nothing. New fields go into the newest.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { NEWEST_POLICY } from '../../tools/generate/newest-policy.ts';

const RELEASED = [
  [1, 'charts/homeostat/files/recommended-policy-v1.yaml', '4d63ca005519687d'],
  [2, 'charts/homeostat/files/recommended-policy-v2.yaml', '884c11b65c8a1454'],
  [2, 'examples/policies/recommended.yaml', 'd6512a3e5b78d8df'],
  [3, 'charts/homeostat/files/recommended-policy-v3.yaml', 'd421fee47664463f'],
  [3, 'examples/policies/recommended-v3.yaml', '7d64e1b61797337d'],
] as const;

it.each(RELEASED)('keeps version %i in %s byte for byte', (_version, path, digest) => {
  const bytes = readFileSync(join(import.meta.dirname, '../..', path));
  expect(createHash('sha256').update(bytes).digest('hex').slice(0, 16)).toBe(digest);
});

it('covers every version before the newest', () => {
  expect(new Set(RELEASED.map(([version]) => version)).size).toBe(NEWEST_POLICY.version - 1);
});
