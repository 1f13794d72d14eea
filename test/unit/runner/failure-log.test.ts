// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { collectFailures, logFailures } from '../../runner/failure-log.ts';

it('keeps the failures of an earlier run when a later one passes', () => {
  const env = {};
  logFailures(['before'], env);
  const failures = collectFailures(env);
  logFailures(['a', 'b'], env);
  logFailures([], env);
  expect(failures()).toBe('a\nb\n');
  expect(env).toEqual({});
});
