// SPDX-License-Identifier: Apache-2.0
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { projectFiles, ROOT } from '../../docs/markdown.ts';
import { PARTS } from '../../long-parts.ts';
import { changedFiles, filesBelow, readImports } from '../../runner/checkout.ts';
import { BUDGET_SECONDS, planQuickRun } from '../../runner/quick-plan.ts';
import { longPartsOfSource, SOURCE_PARTS } from '../../runner/source-parts.ts';

const SOURCE = 'src/control/gitops/a.ts';
const OWN = 'test/unit/control/gitops/other.test.ts';
const DIRECT = 'test/contract/direct.test.ts';
const INDIRECT = 'test/contract/indirect.test.ts';
const IMPORTS = new Map([
  [SOURCE, []],
  ['src/operator/loop.ts', [SOURCE, 'src/base/deleted.ts']],
  [INDIRECT, ['src/operator/loop.ts']],
  [DIRECT, [SOURCE]],
  [OWN, []],
  ['test/unit/unrelated.test.ts', []],
  ['test/docs/pages.test.ts', []],
  ['test/cluster/a.test.ts', [SOURCE]],
  ['test/contract/a.live.test.ts', [SOURCE]],
  ['test/scenario/patroni.long.test.ts', [SOURCE, 'test/rig/lab.ts']],
]);
const planOf = (file: string, seconds = 1) => planQuickRun([file], IMPORTS, () => seconds);

describe('the plan of `make quick`', () => {
  it('has the related tests that need only Node, the nearest first', () => {
    expect(planOf(SOURCE)).toEqual({
      lint: [SOURCE],
      checks: ['types', 'generated'],
      tests: [OWN, DIRECT, INDIRECT],
      omitted: { test: 0, loop: 0, live: 2 },
      longParts: ['unit', 'control-loop', 'contract', 'gitops'],
    });
  });

  it('stays within its time, and counts what it leaves out', async () => {
    await fc.assert(
      fc.property(fc.func(fc.nat(BUDGET_SECONDS)), (secondsOf) => {
        const { tests, omitted } = planQuickRun([SOURCE], IMPORTS, secondsOf);
        expect(tests.reduce((sum, file) => sum + secondsOf(file), 0)).toBeLessThanOrEqual(
          BUDGET_SECONDS,
        );
        expect(tests.length + omitted.test + omitted.loop).toBe(3);
      }),
    );
  });

  it('runs a changed test, however long it takes', () => {
    expect(planOf(DIRECT, 1_000).tests).toEqual([DIRECT]);
  });

  it.each([
    ['src/base/deleted.ts', { lint: [], tests: [INDIRECT] }],
    ['README.md', { checks: [], tests: ['test/docs/pages.test.ts'] }],
    ['test/rig/lab.ts', { tests: [], longParts: ['patroni'] }],
  ])('for %s is %o', (file, plan) => {
    expect(planOf(file)).toMatchObject(plan);
  });

  it('has long parts for every source folder, and names only folders and parts that exist', () => {
    const files = projectFiles(/./);
    expect(
      files.filter((file) => /^src\/.*\//.test(file) && longPartsOfSource(file).length === 0),
    ).toEqual([]);
    for (const [folder, parts] of Object.entries(SOURCE_PARTS)) {
      expect(
        files.some((file) => file.startsWith(`${folder}/`)),
        folder,
      ).toBe(true);
      expect(Object.keys(PARTS)).toEqual(expect.arrayContaining([...parts]));
    }
  });
});

describe('the checkout', () => {
  it('gives the files that are changed, renamed, deleted or new', () => {
    const cwd = mkdtempSync(join(tmpdir(), 'changed-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const script = `git init -q; for f in same edited old gone; do echo $f >$f; done; git add .
      git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm first
      echo more >>edited; git mv old renamed; rm gone; mkdir new; echo >'new/ä b'`;
    execFileSync('sh', ['-ec', script], { cwd, stdio: 'ignore' });
    expect(changedFiles(cwd).toSorted()).toEqual(['edited', 'gone', 'new/ä b', 'old', 'renamed']);
  });

  it('gives the same files however a folder is spelled', () => {
    for (const folder of ['src/api', './src/api/', 'api', join(ROOT, 'src/api')])
      expect(filesBelow(folder)).toEqual(projectFiles(/^src\/api\//));
    expect(filesBelow('src/ap')).toEqual([]);
  });

  it('gives what a file imports', () => {
    expect(readImports().get('test/runner/suites.ts')).toEqual(['test/docs/markdown.ts']);
  });
});
