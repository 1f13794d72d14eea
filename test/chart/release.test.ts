// SPDX-License-Identifier: Apache-2.0
// The parts of a release that take seconds. release.long.test.ts builds a whole one.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { VERSION } from '../../src/base/version.ts';
import { bundlePlugin } from '../../tools/package/plugin.ts';
import { releaseChart } from '../../tools/release/chart.ts';
import { licenseFiles, recordPackages, stampVersion } from '../../tools/release/release-bundle.ts';
import { run } from '../../tools/release/run.ts';
import { projectFiles, ROOT, textOf } from '../docs/markdown.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';
import { mustHelm } from './helm.ts';

const version = '9.8.7-rc.1';
const image = 'registry.example/team/homeostat';
const MCP_SDK = ['@modelcontextprotocol/server', '@modelcontextprotocol/core'];
let scratch: string;

beforeAll(async () => {
  scratch = await mkdtemp(join(tmpdir(), 'homeostat-release-'));
});
afterAll(() => rm(scratch, { recursive: true, force: true }));

describe('a release', () => {
  it('is refused by make for an invalid version, before any step', async () => {
    const args = ['-s', '--old-file=node_modules/.package-lock.json', 'release', 'VERSION=1.2'];
    const { code, stdout, stderr } = await runCommand('make', args, { cwd: ROOT });
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    expect(stderr).toContain('VERSION="1.2"');
  });

  it('has its version and its image in the chart and in the manifests', async () => {
    await releaseChart({ version, image, repository: null, out: scratch, scratch });
    const chart = join(scratch, `homeostat-${version}.tgz`);
    expect(parse(await mustHelm(['show', 'chart', chart]))).toMatchObject({
      version,
      appVersion: version,
    });
    const manifests = await readFile(join(scratch, `homeostat-manifests-${version}.yaml`), 'utf8');
    for (const text of [await mustHelm(['template', 'homeostat', chart]), manifests]) {
      const images = [...text.matchAll(/^ +image: "(.+)"$/gm)].map(([, name]) => name);
      expect(new Set(images)).toEqual(new Set([`${image}:${version}`]));
      expect(text).not.toContain(`"${VERSION}"`);
    }
    const names = (text: string) =>
      parseAllDocuments(text).map(
        (each) => `${each.get('kind')} ${each.getIn(['metadata', 'name'])}`,
      );
    const inCheckout = projectFiles(/^manifests\/(?!kustomization).+\.yaml$/).map(textOf);
    expect(names(manifests)[0]).toBe('Namespace homeostat-system');
    expect(names(manifests).sort()).toEqual(inCheckout.flatMap(names).sort());
  });

  it('has programs that report its version, with the licenses of what is bundled and no others', async () => {
    const [script, packages] = [join(scratch, 'plugin.cjs'), new Set<string>()];
    await bundlePlugin(script, [stampVersion(version), recordPackages(packages)]);
    expect(await run(process.execPath, [script, 'version'])).toBe(`${version}\n`);
    const paths = (await licenseFiles(version, packages)).map(({ path }) => path);
    expect(paths).toContain('node_modules/commander/LICENSE');
    expect(paths).toContain('node_modules/rfc6902/README.md');
    for (const name of ['preact', 'uplot', '@dagrejs/dagre', ...MCP_SDK]) {
      expect(paths).toContain(`node_modules/${name}/LICENSE`);
    }
    expect(paths).toContain('node_modules/@kubernetes/client-node/package.json');
    // The SDK has copies of Ajv and content-type, but not their licenses.
    expect(/ajv\/dist|invalid media type/.test(await readFile(script, 'utf8'))).toBe(false);
    expect(paths.filter((path) => /vitest|esbuild/.test(path))).toEqual([]);
  });
});
