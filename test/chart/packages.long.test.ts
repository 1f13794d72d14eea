// SPDX-License-Identifier: Apache-2.0
// The command line and the operator outside the checkout: from `npm pack`, from a git URL, and as the plugin file. The
// short form packs what git has, as npm does with a git URL; the long form lets npm do all of it.
import { type ChildProcess, spawn } from 'node:child_process';
import { cp, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { VERSION } from '../../src/base/version.ts';
import { BUNDLED } from '../../tools/package/embed-demo.ts';
import { buildPlugin } from '../../tools/package/plugin.ts';
import { projectFiles, ROOT } from '../docs/markdown.ts';
import { IS_LONG } from '../length.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';

const PATH = `${dirname(process.execPath)}:${process.env['PATH']}`;
const HOME = process.env['HOME'];

let scratch: string;
/** The project as git has it, in a folder of its own. */
let checkout: string;

const run = async (file: string, args: readonly string[], cwd = scratch): Promise<string> => {
  const env = { ...process.env, PATH };
  const { code, stdout, stderr } = await runCommand(file, args, { cwd, env });
  if (code !== 0) throw new Error(`${file} ${args.join(' ')}\n${stdout}\n${stderr}`);
  return stdout;
};

beforeAll(async () => {
  scratch = await mkdtemp(join(tmpdir(), 'homeostat-packages-'));
  checkout = join(scratch, 'checkout');
  for (const path of [...projectFiles(/^(src|tools|bin|charts|[^/]+$)/), ...BUNDLED]) {
    await mkdir(dirname(join(checkout, path)), { recursive: true });
    await cp(join(ROOT, path), join(checkout, path));
  }
});

afterAll(() => rm(scratch, { recursive: true, force: true }));

/** Installs a package below a folder of its own, as its page says; returns the folder. */
const install = async (name: string, flags: readonly string[]): Promise<string> => {
  const prefix = join(scratch, name);
  await run('npm', ['install', '--prefix', prefix, '--no-audit', ...flags]);
  return prefix;
};

/** Starts the operator far from any cluster and resolves when it listens. */
const startOperator = async (homeostat: string): Promise<ChildProcess> => {
  const kubeconfig = join(scratch, 'nowhere.yaml');
  const cluster = { server: 'https://127.0.0.1:1' };
  const contexts = [{ name: 'a', context: { cluster: 'a', user: 'a' } }];
  const clusters = [{ name: 'a', cluster }];
  const users = [{ name: 'a', user: {} }];
  await writeFile(
    kubeconfig,
    JSON.stringify({ 'current-context': 'a', contexts, clusters, users }),
  );
  const ports = ['otlp-grpc', 'otlp-http', 'http'].map((each) => `--${each}-address=127.0.0.1:0`);
  const operator = spawn(homeostat, ['run', `--kubeconfig=${kubeconfig}`, ...ports], {
    stdio: ['ignore', 'ignore', 'pipe'],
    env: { PATH, HOME },
  });
  await new Promise<void>((resolve, reject) => {
    let said = '';
    operator.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
      said += chunk;
      if (said.includes('"message":"the operator has started"')) resolve();
    });
    operator.once('exit', (code) => reject(new Error(`it ended with ${code}:\n${said}`)));
  });
  return operator;
};

const worksFrom = async (bin: string): Promise<void> => {
  const homeostat = join(bin, 'homeostat');
  expect(await run(homeostat, ['version'])).toBe(`${VERSION}\n`);
  expect(await run(join(bin, 'kubectl-homeostat'), ['--help'])).toMatch(
    /^Usage: kubectl homeostat/,
  );
  expect(await run(join(bin, 'kubectl_complete-homeostat'), ['wh'])).toMatch(/^why\t.*\n:4\n$/);
  expect(await run(homeostat, ['demo', 'leak'])).toContain('restart');
  const operator = await startOperator(homeostat);
  const ended = new Promise((resolve) => operator.once('exit', resolve));
  operator.kill('SIGTERM');
  expect(await ended).toBe(0);
};

describe('outside the checkout', () => {
  it('the package of `npm pack` runs the command line and the operator', async () => {
    await symlink(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
    await run('npm', ['pack', '--pack-destination', scratch], checkout);
    const archive = join(scratch, `homeostat-${VERSION}.tgz`);
    const flags = ['--global', '--prefer-offline', '--omit=optional'];
    await worksFrom(join(await install('packed', [...flags, archive]), 'bin'));
  });

  it.runIf(IS_LONG)('a git URL does the same', async () => {
    await rm(join(checkout, 'node_modules'), { force: true });
    const git = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
    for (const args of [
      ['init', '-q'],
      ['add', '.'],
      [...git, 'commit', '-q', '-m', 'all'],
    ]) {
      await run('git', args, checkout);
    }
    const installed = await install('cloned', [`git+file://${checkout}`]);
    await worksFrom(join(installed, 'node_modules/.bin'));
  });

  it('the plugin is one file that needs neither Node nor a path', async () => {
    const [built = ''] = await buildPlugin();
    const plugin = join(scratch, 'kubectl-homeostat');
    await cp(built, plugin);
    const isExecutable = built.includes('linux-x64');
    const env = isExecutable ? {} : { PATH };
    const example = join(ROOT, 'examples/policies/memory-leak.yaml');
    const { code, stdout } = await runCommand(plugin, ['verify', example], { cwd: scratch, env });
    expect({ code, stdout }).toEqual({
      code: 0,
      stdout: expect.stringMatching(
        /^Model check: inconclusive.+\n1 object in 1 file: no problems found in the rules/m,
      ),
    });
    const demo = await runCommand(plugin, ['demo', 'leak'], { cwd: scratch, env });
    expect([demo.code, demo.stdout]).toEqual([0, expect.stringContaining('restart')]);
  });
});
