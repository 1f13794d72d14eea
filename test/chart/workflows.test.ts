// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { projectFiles, ROOT, textOf } from '../docs/markdown.ts';
import { filesOf, PARTS } from '../long-parts.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';

interface Job {
  readonly permissions?: Readonly<Record<string, string>>;
  readonly needs?: string | readonly string[];
  readonly uses?: string;
  readonly with?: { readonly target: string };
  readonly strategy?: { readonly matrix: { readonly part: readonly string[] } };
  readonly steps?: readonly { readonly uses?: string }[];
}

const FOLDER = '.github/workflows';
const files = projectFiles(/^\.github\/workflows\//);
const workflowOf = (file: string): { permissions: object; jobs: Record<string, Job> } =>
  parse(textOf(file));
const jobs = files.flatMap((file) => Object.values(workflowOf(file).jobs));
const actionsOf = ({ steps = [] }: Job) => steps.flatMap(({ uses }) => uses ?? []);

describe('the workflows', () => {
  it('pass actionlint, and their scripts pass ShellCheck', async () => {
    const { actionlint, shellcheck } = await ensureBinaries(['actionlint', 'shellcheck']);
    const result = await runCommand(actionlint, ['-shellcheck', shellcheck, ...files], {
      cwd: ROOT,
    });
    expect(result).toEqual({ code: 0, stdout: '', stderr: '' });
  });

  it('pin every action to a commit', () => {
    expect(jobs.flatMap(actionsOf).filter((each) => !/@[0-9a-f]{40}$/.test(each))).toEqual([]);
  });

  it('let no job that has the source write', () => {
    for (const file of files)
      expect([{}, { contents: 'read' }], file).toContainEqual(workflowOf(file).permissions);
    const writers = jobs.filter((job) => Object.values(job.permissions ?? {}).includes('write'));
    const actions = [expect.stringMatching(/^actions\/download-artifact@/)];
    expect(writers.map((job) => [job.permissions, actionsOf(job)])).toEqual([
      [{ packages: 'write' }, actions],
      [{ contents: 'write' }, actions],
    ]);
  });

  it('name only targets of the Makefile', () => {
    const targets = [...textOf('Makefile').matchAll(/^([a-z-]+):/gm)].map(([, name]) => name);
    for (const job of jobs) if (job.with) expect(targets).toContain(job.with.target);
  });

  it.each(['test', 'nightly'])(
    'run both short suites in %s, the first without programs',
    (name) => {
      expect(
        Object.values(workflowOf(`${FOLDER}/${name}.yaml`).jobs).map((job) => job.with),
      ).toEqual(
        expect.arrayContaining([{ target: 'test' }, { target: 'test-live', tools: 'short' }]),
      );
    },
  );

  it('build and publish a release only after the nightly tests', () => {
    const { tests, ...others } = workflowOf(`${FOLDER}/release.yaml`).jobs;
    expect(tests?.uses).toBe(`./${FOLDER}/nightly.yaml`);
    for (const [name, { needs }] of Object.entries(others))
      expect([needs].flat(), name).toContain(name === 'build' ? 'tests' : 'build');
  });
});

describe('the parts of `make test-long`', () => {
  const names = Object.keys(PARTS);

  it('have every test file exactly once, and none is empty', () => {
    const ofParts = names.map(filesOf);
    expect(ofParts.flat().sort()).toEqual(projectFiles(/^test\/.*\.test\.ts$/).toSorted());
    expect(names.filter((_, index) => ofParts[index]?.length === 0)).toEqual([]);
  });

  it('all run each night', () => {
    const { long } = workflowOf(`${FOLDER}/nightly.yaml`).jobs;
    expect(long?.strategy?.matrix.part).toEqual(names);
  });

  it('are listed for a misspelled one, and nothing runs', async () => {
    const { code, stdout, stderr } = await runCommand('make', ['-s', 'test-long', 'PART=unti'], {
      cwd: ROOT,
    });
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    expect(stderr).toContain(`: ${names.join(', ')}.`);
  });
});
