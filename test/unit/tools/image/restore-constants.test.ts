// SPDX-License-Identifier: Apache-2.0
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { restoreConstants } from '../../../../tools/image/restore-constants.ts';

it('restores only the constants of our own files, and the program does the same', async () => {
  const bundle = [
    '// src/a.ts',
    'var STEP = 2;',
    'var count = 0;',
    'var swapped = 0;',
    'var add = () => { count += STEP; [swapped] = [count]; };',
    'var shadow = (STEP) => STEP++;',
    '// node_modules/b/index.js',
    'var hoisted = hoisted || 5;',
    'add(); swapped + hoisted;',
  ].join('\n');
  const restored = await restoreConstants(bundle);
  expect(restored.match(/(?<=^const )\w+/gm)).toEqual(['STEP', 'add', 'shadow']);
  expect(runInNewContext(restored)).toBe(runInNewContext(bundle));
});
