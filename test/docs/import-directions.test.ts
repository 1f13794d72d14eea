// SPDX-License-Identifier: Apache-2.0
// dependency-cruiser also succeeds when it sees no module, or when a rule names a folder that has moved. So it must
// see every file of src, and every rule must reject an import. The rules come from its configuration.
import { cp, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCommand } from '../rig/toolchain/run-command.ts';
import { projectFiles, ROOT } from './markdown.ts';

interface Side {
  readonly path?: string | readonly string[];
  readonly pathNot?: string | readonly string[];
  readonly dependencyTypes?: readonly string[];
  readonly circular?: boolean;
}

interface Rule {
  readonly name: string;
  readonly from: Side;
  readonly to: Side;
}

const CONFIG = '.dependency-cruiser.cjs';
const config: { forbidden: readonly Rule[] } = createRequire(import.meta.url)(join(ROOT, CONFIG));
const sources = projectFiles(/^src\/.*\.tsx?$/);
const PACKAGES = ['undici', '@bufbuild/cel'];

/** Runs `npm run check:imports` on a project that has only these files. */
const check = async (files: Readonly<Record<string, string>>) => {
  const cwd = await mkdtemp(join(tmpdir(), 'homeostat-imports-'));
  onTestFinished(() => rm(cwd, { recursive: true, force: true }));
  for (const each of ['package.json', 'tsconfig.json']) await cp(join(ROOT, each), join(cwd, each));
  // Not a copy: it derives some rules from files of src.
  await writeFile(join(cwd, CONFIG), `module.exports = ${JSON.stringify(config)};`);
  await symlink(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
  for (const each of ['src', 'test', 'demo', 'tools']) await mkdir(join(cwd, each));
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(cwd, path)), { recursive: true });
    await writeFile(join(cwd, path), text);
  }
  const env = { ...process.env, NO_COLOR: '1' };
  return runCommand('npm', ['run', '-s', 'check:imports'], { cwd, env });
};

/** `group` stands for `$1`. */
const matches = ({ path = '', pathNot = [] }: Side, file: string, group = ''): boolean => {
  const isIn = (patterns: string | readonly string[]): boolean =>
    [patterns].flat().some((pattern) => new RegExp(pattern.replaceAll('$1', group)).test(file));
  return isIn(path) && !isIn(pathNot);
};

/** Finds a file of the project, and something that the rule forbids it to import. */
const violationOf = ({ name, from, to }: Rule) => {
  for (const file of sources.filter((each) => matches(from, each))) {
    if (to.dependencyTypes?.includes('core')) return { name, file, specifier: 'node:fs' };
    const group = new RegExp([from.path ?? ''].flat().join('|')).exec(file)?.[1];
    const target = [...sources, 'test/length.ts'].find(
      (each) => each !== file && matches(to, each, group),
    );
    if (target) return { name, file, target, specifier: `./${relative(dirname(file), target)}` };
    const specifier = PACKAGES.find((each) => matches(to, `node_modules/${each}/`, group));
    if (specifier) return { name, file, specifier };
  }
  throw new Error(`The rule ${name} forbids nothing. Has a folder that it names moved?`);
};

describe('`npm run check:imports`', () => {
  it('sees every file of src', async () => {
    const args = ['src', '--config', CONFIG, '--output-type', 'json'];
    const tool = join(ROOT, 'node_modules/.bin/depcruise');
    const { stdout } = await runCommand(process.execPath, [tool, ...args], { cwd: ROOT });
    const { modules } = JSON.parse(stdout) as { modules: readonly { source: string }[] };
    expect(modules.map(({ source }) => source)).toEqual(expect.arrayContaining([...sources]));
  });

  it('accepts an allowed import, without a warning', async () => {
    expect(await check({ 'src/cli/a.ts': "import '../api/b.ts';", 'src/api/b.ts': '' })).toEqual({
      code: 0,
      stdout: expect.stringMatching(/^\s*✔ no dependency violations found \(2 modules.*\s*$/),
      stderr: '',
    });
  });

  it('fails for a forbidden import in each form, also of a type', async () => {
    const forms = Object.entries({
      'src/api/value.ts': "import { a } from '../cli/a.ts';",
      'src/api/type.ts': "import type { A } from '../cli/a.ts';",
      'src/api/inline-type.ts': "import { type A } from '../cli/a.ts';",
      'src/api/exported-type.ts': "export type { A } from '../cli/a.ts';",
      'src/api/annotation.ts': "export let a: import('../cli/a.ts').A;",
      'src/api/dynamic.ts': "export const load = () => import('../cli/a.ts');",
    });
    const { code, stdout } = await check({ ...Object.fromEntries(forms), 'src/cli/a.ts': '' });
    expect(code).toBeGreaterThan(0);
    for (const [file] of forms) expect(stdout).toMatch(new RegExp(`error \\S+: ${file} →`));
  });

  it('fails for a cycle of types', async () => {
    const { code, stdout } = await check({
      'src/api/a.ts': "import type { B } from './b.ts';",
      'src/api/b.ts': "import type { A } from './a.ts';",
    });
    expect(code).toBeGreaterThan(0);
    expect(stdout).toContain('error no-cycle: src/api/');
  });

  it('has no rule that an import cannot break', async () => {
    const violations = config.forbidden.filter(({ to }) => !to.circular).map(violationOf);
    const files: Record<string, string> = {};
    for (const { file, target, specifier } of violations) {
      files[file] = `${files[file] ?? ''}import type {} from '${specifier}';\n`;
      if (target) files[target] ??= '';
    }
    const { stdout } = await check(files);
    for (const { name, file } of violations) expect(stdout).toContain(`error ${name}: ${file} →`);
  });
});
