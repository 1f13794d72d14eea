// SPDX-License-Identifier: Apache-2.0
// Joins the two tables, of packages and of Go modules, into the sources of each program.
import { minorIn } from './assets.ts';
import { binaries, type GoBinaryName } from './binaries.ts';
import { condaSource } from './conda.ts';
import { debianSource } from './debian.ts';
import { type PackageSources, packagesOf } from './packages.ts';
import { type Releases, releasesOf } from './releases.ts';
import type { PackageSource } from './source.ts';

/** Names a program that the toolchain can provide. */
export type BinaryName = GoBinaryName | keyof ReturnType<typeof packagesOf>;

/** Lists all programs, in the order in which a cold build is quickest. */
export const binaryNames = Object.keys({
  ...binaries,
  ...packagesOf(releasesOf({}, {})),
}) as readonly BinaryName[];

/** Lists the programs that only `make test-long` runs; `make test-live` neither builds nor installs them. */
export const gitopsBinaries: readonly BinaryName[] = [
  ...(['source-controller', 'kustomize-controller', 'helm-controller'] as const),
  ...(['argo-cd', 'redis-server', 'valkey-server', 'keda', 'gitea', 'helm3'] as const),
  'argocd-applicationset-controller',
  'llama-server',
  ...(['patroni', 'postgres', 'java', 'legacy-tracing', 'legacy-tracing-client'] as const),
];

/** Says where one program can come from. */
export interface Program {
  readonly name: BinaryName;
  /** In the order of preference. */
  readonly packages: readonly PackageSource[];
  /** Its name in the table of Go modules; undefined if those cannot give the selected release. */
  readonly go: GoBinaryName | undefined;
  /** The minor version of Kubernetes that was asked for; undefined if any will do. */
  readonly minor: string | undefined;
}

/** Returns the sources of a program in the selected releases. */
export const programOf = (name: BinaryName, releases: Releases): Program => {
  const table: Partial<Record<BinaryName, PackageSources>> = packagesOf(releases);
  const { conda, condaFolder = 'bin', condaFile = name, pypi, debian } = table[name] ?? {};
  const packages = [
    ...(conda === undefined ? [] : [condaSource(conda, `${condaFolder}/${condaFile}`, pypi)]),
    ...(debian === undefined ? [] : [debianSource(debian, name)]),
  ];
  const go = name in binaries ? (name as GoBinaryName) : undefined;
  if (!name.startsWith('kube') || releases.kubernetes === 'packaged') {
    return { name, packages, go, minor: undefined };
  }
  const newest = minorIn(binaries['kube-apiserver'].version);
  const minor = minorIn(conda?.[0]?.[1] ?? '') ?? newest;
  return { name, packages, go: minor === newest ? go : undefined, minor };
};
