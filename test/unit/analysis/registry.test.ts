// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { createEngine } from '../../../src/analysis/engine.ts';
import { DETECTORS, MODULES } from '../../../src/analysis/registry.ts';

it('has one module for each kind of query, since a second one would replace the first', () => {
  const { use } = createEngine({ detectors: DETECTORS });
  const kinds = MODULES.flatMap((module) =>
    Object.keys(module.start?.(use, { detectors: DETECTORS }).queries ?? {}),
  );
  expect(kinds).toContain('series');
  expect(kinds).toEqual([...new Set(kinds)]);
});
