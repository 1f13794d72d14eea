// SPDX-License-Identifier: Apache-2.0
import { projectFiles } from '../docs/markdown.ts';

/** The target of the Makefile that runs a file. `test-long` also runs the files of the other two, at full length. */
export type Suite = 'test' | 'test-live' | 'test-long';

/** Matches paths below `test/`; the first match decides. A file that needs more than Node belongs to `test-live`. */
const RULES: readonly (readonly [RegExp, Suite])[] = [
  [/\.long\.test\.ts$/, 'test-long'],
  [/\.live\.test\.ts$/, 'test-live'],
  [/^(unit|contract|docs)\//, 'test'],
  [/^rig\/(fault-proxy\/|control-plane\/component\.)/, 'test'],
  [/^rig\/real-node\/(address-plan|cgroups|requirements)\./, 'test'],
  // Their short forms replay recordings or use a model.
  [/^scenario\/(diagnosis|growth)\./, 'test'],
];

export const suiteOf = (file: string): Suite =>
  RULES.find(([paths]) => paths.test(file.slice('test/'.length)))?.[1] ?? 'test-live';

export const TEST_FILE = /^test\/.*\.test\.ts$/;

export const filesOfSuite = (suite: Suite): readonly string[] =>
  projectFiles(TEST_FILE).filter((file) => suiteOf(file) === suite);
