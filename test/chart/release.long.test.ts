// SPDX-License-Identifier: Apache-2.0
// Builds a whole release and uses its files as docs/howto/install.md says.
import { mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { buildRelease } from '../../tools/release/build-release.ts';
import { NODE_VERSION } from '../../tools/release/node-binary.ts';
import { run } from '../../tools/release/run.ts';
import { ROOT, textOf } from '../docs/markdown.ts';
import { CONTAINERD_SOCKET } from '../rig/real-node/containerd.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { ensureDebianPackages } from '../rig/toolchain/debian.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { mustHelm, NAMESPACE } from './helm.ts';
import { archiveConfig } from './image-listing.ts';

const skipNode = await reasonToSkipRealNode();
const version = '9.8.7-rc.1';
const repository = 'https://git.example/team/homeostat';
const { dependencies, devDependencies } = JSON.parse(textOf('package.json'));

let scratch: string;
const file = (name: string): string => join(scratch, 'release', name);

beforeAll(async () => {
  scratch = await mkdtemp(join(tmpdir(), 'homeostat-release-'));
  await ensureDebianPackages(['qemu-user']);
  await buildRelease({ version, image: 'registry.example/team/homeostat', repository }, file(''));
});
afterAll(() => rm(scratch, { recursive: true, force: true }));

const unpack = async (archive: string): Promise<string> => {
  const folder = join(scratch, basename(archive));
  await mkdir(folder);
  await run('tar', ['-xf', archive, '-C', folder]);
  return folder;
};

/** Returns the versions of each package of an SBOM. */
const sbomOf = async (stem: string): Promise<Record<string, string[]>> => {
  const sbom = JSON.parse(await readFile(file(`${stem}.spdx.json`), 'utf8'));
  expect(sbom.spdxVersion).toBe('SPDX-2.3');
  const versions: Record<string, string[]> = {};
  for (const { name, versionInfo } of sbom.packages)
    versions[name] = [...new Set(versions[name]).add(versionInfo)];
  return versions;
};

const sha256Of = async (name: string) => (await run('sha256sum', [file(name)])).slice(0, 64);

it('has a true checksum of every file, and leaves nothing unfinished', async () => {
  const checked = await run('sha256sum', ['--check', '--strict', 'SHA256SUMS'], { cwd: file('') });
  const names = (await readdir(file(''))).filter((name) => name !== 'SHA256SUMS').sort();
  expect(checked).toBe(names.map((name) => `${name}: OK\n`).join(''));
  expect(names).toHaveLength(14);
  expect(await readdir(scratch)).not.toContain('release.unfinished');
});

it('has a krew manifest with the URL and the checksum of each archive', async () => {
  const { spec } = parse(await readFile(file('homeostat.yaml'), 'utf8'));
  const platform = async (name: string, matchLabels: object) => ({
    selector: { matchLabels },
    uri: `${repository}/releases/download/v${version}/kubectl-homeostat-${version}-${name}.tar.gz`,
    sha256: await sha256Of(`kubectl-homeostat-${version}-${name}.tar.gz`),
    bin: 'kubectl-homeostat',
  });
  expect(spec).toMatchObject({
    version: `v${version}`,
    platforms: [
      await platform('linux-amd64', { os: 'linux', arch: 'amd64' }),
      await platform('linux-arm64', { os: 'linux', arch: 'arm64' }),
      await platform('node', { os: 'darwin' }),
    ],
  });
});

describe.each([
  { architecture: 'amd64', cpu: 'x86_64', machine: 'Advanced Micro Devices X86-64' },
  { architecture: 'arm64', cpu: 'aarch64', machine: 'AArch64' },
])('for $architecture', ({ architecture, cpu, machine }) => {
  const image = `homeostat-image-${version}-linux-${architecture}`;
  const plugin = `kubectl-homeostat-${version}-linux-${architecture}`;
  let root: string;
  const emulated = (...argv: string[]) => run(`qemu-${cpu}`, ['-L', root, ...argv]);

  beforeAll(async () => {
    const layout = await unpack(file(`${image}.tar`));
    const blob = (digest: string) => join(layout, 'blobs', digest.replace(':', '/'));
    const json = async (path: string) => JSON.parse(await readFile(path, 'utf8'));
    const manifest = await json(blob((await json(join(layout, 'index.json'))).manifests[0].digest));
    expect(await json(blob(manifest.config.digest))).toMatchObject({ architecture, os: 'linux' });
    root = await unpack(blob(manifest.layers[0].digest));
  });

  it('the image has only programs of that architecture, and its entry point reports the version', async () => {
    const programs = (await run('find', [root, '-type', 'f', '-executable'])).trim().split('\n');
    const machines = [...(await run('readelf', ['-h', ...programs])).matchAll(/Machine: +(.+)/g)];
    expect(programs.length).toBeGreaterThan(5);
    expect(machines.map(([, name]) => name)).toEqual(programs.map(() => machine));
    const { entrypoint, labels } = await archiveConfig(file(`${image}.tar`));
    expect(labels['org.opencontainers.image.version']).toBe(version);
    const argv = entrypoint.map((word) => (word.startsWith('/') ? root + word : word));
    expect(await emulated(...argv, '--version')).toBe(`${version}\n`);
  });

  it('the plugin reports the version and checks a policy', async () => {
    const program = join(await unpack(file(`${plugin}.tar.gz`)), 'kubectl-homeostat');
    expect(await emulated(program, 'version')).toBe(`${version}\n`);
    await emulated(program, 'verify', join(ROOT, 'examples/policies/memory-leak.yaml'));
  });

  it('the SBOMs list Node, the libraries and the bundled packages, and no development tool', async () => {
    const [ofImage, ofPlugin] = [await sbomOf(image), await sbomOf(plugin)];
    for (const sbom of [ofImage, ofPlugin]) {
      expect(sbom).toMatchObject({
        homeostat: [version],
        node: [NODE_VERSION],
        zod: [dependencies.zod],
      });
      for (const name of ['vitest', 'esbuild', 'typescript']) {
        expect(devDependencies).toHaveProperty(name);
        expect(sbom).not.toHaveProperty(name);
      }
    }
    expect(Object.keys(ofImage)).toEqual(
      expect.arrayContaining(['libatomic1', 'libc6', 'libgcc-s1', 'libstdc++6', 'winston']),
    );
    expect(ofPlugin).not.toHaveProperty('libc6');
  });
});

it('has a plugin and an npm package that run on an installed Node', async () => {
  const folder = await unpack(file(`kubectl-homeostat-${version}-node.tar.gz`));
  expect(await run(join(folder, 'kubectl-homeostat'), ['version'])).toBe(`${version}\n`);
  expect(await sbomOf(`kubectl-homeostat-${version}-node`)).not.toHaveProperty('node');
  const prefix = join(scratch, 'npm');
  const flags = ['--global', '--prefix', prefix, '--prefer-offline', '--omit=optional'];
  await run('npm', ['install', ...flags, file(`homeostat-npm-${version}.tgz`)]);
  expect(await run(join(prefix, 'bin/homeostat'), ['version'])).toBe(`${version}\n`);
});

describe.skipIf(skipNode !== undefined)('on a real node', () => {
  let cluster: RealNodeCluster;

  beforeAll(async () => {
    cluster = await startRealNode({ metricsServer: false });
  });
  afterAll(() => cluster?.stop());

  const ctr = async (...args: string[]): Promise<string> => {
    const { ctr: program } = await ensureBinaries(['ctr']);
    const argv = [program, '--address', CONTAINERD_SOCKET, '--namespace=k8s.io', 'images', ...args];
    const { code, stdout, stderr } = await cluster.exec(argv);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  const archive = () => file(`homeostat-image-${version}-linux-amd64.tar`);
  const kubectl = async (...args: string[]): Promise<void> => {
    const { code, stderr } = await cluster.kubectl(args);
    expect(code, stderr).toBe(0);
  };
  const available = () =>
    cluster.waitFor('both replicas are available', async () => {
      const path = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments/homeostat`;
      const { body } = await cluster.request<{ status?: { availableReplicas?: number } }>(
        'GET',
        path,
      );
      return body.status?.availableReplicas === 2;
    });

  // The flags are those of LoadImageArchive in kind and of importWithToolsNode in k3d.
  it('the chart runs the image that was imported as kind does it', async () => {
    await ctr('import', '--all-platforms', '--digests', '--snapshotter=overlayfs', archive());
    const helm = (...args: string[]) =>
      mustHelm([...args, '-n', NAMESPACE], cluster.kubeconfigPath);
    await helm('install', 'homeostat', file(`homeostat-${version}.tgz`), '--create-namespace');
    await available();
    await helm('test', 'homeostat');
    await helm('uninstall', 'homeostat', '--wait');
  });

  it('the manifests run the image that was imported as k3d does it', async () => {
    const names = (await ctr('list', '--quiet')).split('\n');
    await ctr('remove', ...names.filter((name) => /homeostat[:@]|^import-/.test(name)));
    await ctr('import', '--all-platforms', archive());
    await kubectl('apply', '-f', file(`homeostat-manifests-${version}.yaml`));
    await available();
  });
});
