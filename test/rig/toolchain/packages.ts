// SPDX-License-Identifier: Apache-2.0
// The programs that come from packages. To add one: one entry in `packagesOf`.
import type { KubernetesRelease, Releases } from './releases.ts';

/** Is a conda-forge package. The build is that for linux-64; other platforms pin the version only. */
export type CondaPackage = readonly [name: string, version: string, build: string];

/** Says which packages hold a program. */
export interface PackageSources {
  /** Installed together, into a folder of their own. */
  readonly conda?: readonly CondaPackage[];
  /** Folder of the program in the conda environment; `bin` by default. */
  readonly condaFolder?: string;
  /** Its file there, if that has another name. */
  readonly condaFile?: string;
  /** Installed into that environment by its pip, without resolving: every dependency is listed. */
  readonly pypi?: readonly string[];
  /** Debian package that has the program in /usr/bin. */
  readonly debian?: string;
}

const conda = (...only: CondaPackage): PackageSources => ({ conda: [only] });

// One environment for all of them, so that server, node and client never differ in version.
const kubernetesAt = (version: string, build: string): PackageSources => ({
  conda: ['server', 'node', 'client'].map((part) => [`kubernetes-${part}`, version, build]),
});

const kubernetesPackages: Readonly<Record<KubernetesRelease, PackageSources>> = {
  oldest: kubernetesAt('1.31.4', 'h6d84b8b_0'),
  packaged: kubernetesAt('1.34.3', 'h6950dcc_0'),
  newest: {},
};

const packagedEtcd = { ...conda('etcd', '3.4.16', 'ha8f183a_0'), debian: 'etcd-server' };

const networkPlugins = { ...conda('cni-plugins', '1.3.0', 'ha8f183a_0'), condaFolder: 'lib/cni' };

const packagedNode = {
  containerd: { debian: 'containerd' },
  'containerd-shim-runc-v2': { debian: 'containerd' },
  ctr: { debian: 'containerd' },
  runc: conda('runc', '1.4.1', 'hc050d84_0'),
  bridge: networkPlugins,
  'host-local': networkPlugins,
  loopback: networkPlugins,
  coredns: conda('coredns', '1.8.4', 'ha8f183a_0'),
};

const patroni: PackageSources = {
  conda: [
    ['postgresql', '18.6', 'hcb5e64f_3'],
    ['python', '3.15.1', 'h6e52b48_100_cp315'],
    ['pip', '26.2.1', 'pyh145f28c_0'],
  ],
  // What `patroni[kubernetes,psycopg3]` resolves to.
  pypi: [
    'patroni==4.1.6',
    'click==8.5.1',
    'prettytable==3.19.0',
    'psutil==7.2.2',
    'psycopg==3.3.11',
    'psycopg-binary==3.3.11',
    'python-dateutil==4.0.0',
    'PyYAML==6.0.5',
    'tzdata==2026.6',
    'urllib3==2.8.1',
    'wcwidth==0.9.7',
    'ydiff==1.4.2',
  ],
};

/** With what test/rig/llama needs to download and convert a model. */
const llama: PackageSources = {
  conda: [
    ['llama.cpp', '9222', 'cpu_mkl_h261e0c4_0'],
    ['python', '3.15.1', 'h6e52b48_100_cp315'],
    ['gguf', '0.17.1', 'pyhc364b38_1'],
    ['huggingface_hub', '0.31.4', 'pyhd8ed1ab_0'],
  ],
};

/** Returns the packages of each program that has any in these releases. */
export const packagesOf = ({ kubernetes, etcd }: Releases) =>
  ({
    etcd: etcd === 'packaged' ? packagedEtcd : {},
    'kube-apiserver': kubernetesPackages[kubernetes],
    'kube-controller-manager': kubernetesPackages[kubernetes],
    'kube-scheduler': kubernetesPackages[kubernetes],
    kubectl: kubernetesPackages[kubernetes],
    kubelet: kubernetesPackages[kubernetes],
    'kube-proxy': kubernetesPackages[kubernetes],
    // The newest kubelet runs beside the newest runtime, from Go modules.
    ...(kubernetes === 'newest' ? {} : packagedNode),
    helm: conda('kubernetes-helm', '4.2.0', 'h519d9b9_0'),
    helm3: { ...conda('kubernetes-helm', '3.19.0', 'h519d9b9_0'), condaFile: 'helm' },
    gitea: conda('gitea', '1.25.5', 'h6950dcc_0'),
    'redis-server': conda('redis-server', '8.8.0', 'h9a70dda_0'),
    'valkey-server': conda('valkey-server', '9.1.0', 'h519b1b1_0'),
    patroni,
    postgres: patroni,
    java: conda('openjdk', '25.0.2', 'h1602c4f_26'),
    'llama-server': llama,
    actionlint: conda('actionlint', '1.7.12', 'h8bc977c_0'),
    shellcheck: conda('shellcheck', '0.11.0', 'ha770c72_1'),
    syft: conda('syft', '1.44.0', 'hfc2019e_0'),
  }) satisfies Record<string, PackageSources>;
