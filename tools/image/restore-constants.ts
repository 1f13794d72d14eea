// SPDX-License-Identifier: Apache-2.0
import { transform } from 'esbuild';

/** The comment with which esbuild begins each file of a bundle. */
const FILE_START = /^(?=\/\/ \S+\.[cm]?[jt]s$)/m;

/**
 * Turns the variables of our own files in an unminified bundle back into constants. esbuild declares everything at the
 * top level with `var`, and V8 compiles only constants into its code. Packages stay as they are: they may use a real
 * `var` before its declaration.
 */
export const restoreConstants = async (bundle: string): Promise<string> => {
  const lines = bundle
    .split(FILE_START)
    .map((file) =>
      file.startsWith('// src/') ? file.replace(/^var (?=\w+ = )/gm, 'const ') : file,
    )
    .join('')
    .split('\n');
  // What was a `let` shows as an assignment to a constant.
  const { warnings } = await transform(lines.join('\n'), {
    logLevel: 'silent',
    logOverride: { 'assign-to-constant': 'warning' },
  });
  const assigned = new Set(
    warnings.flatMap(({ id, notes }) =>
      id === 'assign-to-constant' ? notes[0]?.location?.line : [],
    ),
  );
  return lines
    .map((line, index) => (assigned.has(index + 1) ? line.replace(/^const /, 'var ') : line))
    .join('\n');
};
