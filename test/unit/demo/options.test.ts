// SPDX-License-Identifier: Apache-2.0
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseOptions, SCENARIO_NAMES } from '../../../demo/options.ts';

const ROOT = join(import.meta.dirname, '../../..');

describe('the options of the demo', () => {
  it.each([
    [[], { scenarios: ['leak', 'rollout'], node: 'auto', isLong: false, keepsCluster: false }],
    [['--short'], { scenarios: ['leak'], isLong: false }],
    [['--long'], { scenarios: ['leak', 'rollout'], isLong: true }],
    [['--scenario=Surge', '--node=REAL'], { scenarios: ['surge'], node: 'real' }],
    [['--keep=1'], { keepsCluster: true }],
    [['--keep=0'], { keepsCluster: false }],
  ])('reads %j', (args, options) => {
    expect(parseOptions(args)).toMatchObject(options);
  });

  it.each([
    [['--scenario=rule', '--node=process'], 'leave out NODE=process'],
    [['--scenario=leek'], SCENARIO_NAMES.join(', ')],
    [['--node=kind'], 'auto, real, process'],
    [['--keep=maybe'], 'KEEP'],
    [['--scenario=partition', '--node=process'], 'NODE=process'],
  ])('refuses %j', (args, hint) => {
    expect(() => parseOptions(args)).toThrow(hint);
  });

  it('has one file or folder for each scenario, from which make takes its list', () => {
    const names = readdirSync(join(ROOT, 'demo/scenarios')).map((name) => name.replace('.ts', ''));
    expect(names.sort()).toEqual([...SCENARIO_NAMES].sort());
  });

  it('are checked by make before it installs anything', () => {
    const make = (name: string) =>
      spawnSync('make', ['known-scenario', `SCENARIO=${name}`], { cwd: ROOT, encoding: 'utf8' });
    expect(['', 'leak', 'CASCADE'].map((name) => make(name).status)).toEqual([0, 0, 0]);
    for (const name of ['leek', 'le*', 'leak rollout']) {
      const { status, stderr } = make(name);
      expect(status).toBe(2);
      expect(stderr).toContain([...SCENARIO_NAMES].sort().join(', '));
    }
  });
});
