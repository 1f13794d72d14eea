// SPDX-License-Identifier: Apache-2.0
// The programs that Go modules can give; `packages.ts` has those that need no compiler. Each is built
// once from a module below `modules/`, whose go.mod and go.sum pin every version. To add one: a `tool`
// line in a go.mod (that of `shared` if it fits) and one row here.

/** Describes how one binary is built. */
export interface BinaryRecipe {
  /** Folder whose go.mod builds it, relative to `modules/`. */
  readonly module: string;
  /** Go package of the program. */
  readonly package: string;
  /** Version that the go.mod pins; for people and folder names, the key also holds go.sum. */
  readonly version: string;
  /** Whether a C compiler is needed. */
  readonly cgo: boolean;
  readonly tags: string;
  readonly ldflags: string;
  /** Whether it is compiled for a short build rather than for speed; see `go-compiler.ts`. */
  readonly quick?: boolean;
  /** Rough build time on two cores, in seconds, after the rows above it with the same module. */
  readonly roughSeconds: number;
}

const KUBERNETES = 'v1.37.2';
const CONTAINERD = 'v2.4.2';

const plain = { cgo: false, tags: '', ldflags: '-s -w' } as const;

// Without these the server calls itself v0.0.0-master, and charts with a `kubeVersion` refuse it.
const versionPackage = '-X k8s.io/component-base/version';
const kubernetes = {
  ...plain,
  module: 'kubernetes',
  version: KUBERNETES,
  ldflags: `-s -w ${versionPackage}.gitVersion=${KUBERNETES} ${versionPackage}.gitMajor=1 ${versionPackage}.gitMinor=37`,
} as const;

const containerd = {
  ...plain,
  module: 'node',
  version: CONTAINERD,
  ldflags: `-s -w -X github.com/containerd/containerd/v2/version.Version=${CONTAINERD}`,
} as const;

const networkPlugin = {
  ...plain,
  module: 'node',
  version: 'v1.9.1',
  roughSeconds: 2,
} as const;

const quick = { ...plain, quick: true } as const;

// The tags leave Prometheus the discovery of Kubernetes, without the SDKs of two dozen clouds.
const shared = { ...quick, module: 'shared', tags: 'remove_all_sd,enable_kubernetes_sd' } as const;

const collector = {
  package: 'homeostat.dev/test/rig/toolchain/shared/otelcol',
  version: 'v0.152.0',
} as const;

const fluxController = (name: string, version: string) =>
  ({ ...quick, module: 'flux', package: `github.com/fluxcd/${name}-controller`, version }) as const;

const recipes = {
  etcd: {
    ...shared,
    version: 'v3.7.0',
    package: 'go.etcd.io/etcd/server/v3',
    roughSeconds: 45,
  },
  'kube-apiserver': {
    ...kubernetes,
    package: 'k8s.io/kubernetes/cmd/kube-apiserver',
    roughSeconds: 245,
  },
  'kube-controller-manager': {
    ...kubernetes,
    package: 'k8s.io/kubernetes/cmd/kube-controller-manager',
    roughSeconds: 90,
  },
  'kube-scheduler': {
    ...kubernetes,
    package: 'k8s.io/kubernetes/cmd/kube-scheduler',
    roughSeconds: 10,
  },
  kubectl: {
    ...kubernetes,
    package: 'k8s.io/kubernetes/cmd/kubectl',
    roughSeconds: 20,
  },
  kwok: {
    ...shared,
    package: 'sigs.k8s.io/kwok/cmd/kwok',
    version: 'v0.8.0',
    roughSeconds: 110,
  },
  helm: {
    ...plain,
    module: 'helm',
    package: 'helm.sh/helm/v4/cmd/helm',
    version: 'v4.3.1',
    ldflags: '-s -w -X helm.sh/helm/v4/internal/version.version=v4.3.1',
    roughSeconds: 95,
  },
  kubelet: {
    ...kubernetes,
    package: 'k8s.io/kubernetes/cmd/kubelet',
    roughSeconds: 30,
  },
  'kube-proxy': {
    ...kubernetes,
    package: 'k8s.io/kubernetes/cmd/kube-proxy',
    roughSeconds: 10,
  },
  containerd: {
    ...containerd,
    package: 'github.com/containerd/containerd/v2/cmd/containerd',
    roughSeconds: 50,
  },
  'containerd-shim-runc-v2': {
    ...containerd,
    package: 'github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2',
    roughSeconds: 5,
  },
  ctr: {
    ...containerd,
    package: 'github.com/containerd/containerd/v2/cmd/ctr',
    roughSeconds: 5,
  },
  bridge: {
    ...networkPlugin,
    package: 'github.com/containernetworking/plugins/plugins/main/bridge',
  },
  'host-local': {
    ...networkPlugin,
    package: 'github.com/containernetworking/plugins/plugins/ipam/host-local',
  },
  loopback: {
    ...networkPlugin,
    package: 'github.com/containernetworking/plugins/plugins/main/loopback',
  },
  runc: {
    module: 'node',
    package: 'github.com/opencontainers/runc',
    version: 'v1.5.2',
    cgo: true,
    tags: 'seccomp urfave_cli_no_docs',
    ldflags: '-s -w',
    roughSeconds: 20,
  },
  coredns: {
    ...plain,
    module: 'coredns',
    package: 'github.com/coredns/coredns',
    version: 'v1.15.0',
    roughSeconds: 95,
  },
  'metrics-server': {
    ...quick,
    module: 'metrics-server',
    package: 'sigs.k8s.io/metrics-server/cmd/metrics-server',
    version: 'v0.8.1',
    ldflags: '-s -w -X k8s.io/client-go/pkg/version.gitVersion=v0.8.1',
    roughSeconds: 120,
  },
  telemetrygen: {
    ...quick,
    module: 'telemetrygen',
    package: 'github.com/open-telemetry/opentelemetry-collector-contrib/cmd/telemetrygen',
    version: 'v0.161.0',
    roughSeconds: 30,
  },
  otelcol: { ...shared, ...collector, roughSeconds: 90 },
  'legacy-tracing': {
    ...quick,
    module: 'legacy-tracing',
    package: 'homeostat.dev/test/rig/toolchain/legacy-tracing',
    version: collector.version,
    roughSeconds: 60,
  },
  'legacy-tracing-client': {
    ...quick,
    module: 'legacy-tracing',
    package: 'homeostat.dev/test/rig/toolchain/legacy-tracing/client',
    version: 'v1',
    roughSeconds: 5,
  },
  // What `bench:ingest` compares with: a fair comparison needs every optimization.
  'otelcol-optimized': {
    ...plain,
    module: 'shared',
    tags: shared.tags,
    ...collector,
    roughSeconds: 300,
  },
  // What `bench:ingest` also compares with, and drives the load by.
  'otlp-bench': {
    ...plain,
    module: 'otlp-bench',
    package: 'homeostat.dev/test/rig/toolchain/otlp-bench',
    version: 'v0.152.0',
    roughSeconds: 15,
  },
  // What `bench:ingest` compares the decoder alone with.
  'pdata-decode': {
    ...plain,
    module: 'pdata-decode',
    package: 'homeostat.dev/test/rig/toolchain/pdata-decode',
    version: 'v1.58.0',
    roughSeconds: 10,
  },
  // What `bench:scale` compares with.
  informer: {
    ...plain,
    module: 'informer',
    package: 'homeostat.dev/test/rig/toolchain/informer',
    version: 'v0.37.2',
    roughSeconds: 60,
  },
  // Shows Helm's revisions and changed Secrets in `bench:heal`.
  'kube-state-metrics': {
    ...quick,
    module: 'kube-state-metrics',
    package: 'k8s.io/kube-state-metrics/v2',
    version: 'v2.21.0',
    roughSeconds: 100,
  },
  // Judges the alerts of the chart.
  promql: {
    ...shared,
    package: 'homeostat.dev/test/rig/toolchain/shared/promql',
    version: 'v0.311.4',
    roughSeconds: 50,
  },
  'argo-rollouts': {
    ...shared,
    package: 'github.com/argoproj/argo-rollouts/cmd/rollouts-controller',
    version: 'v1.10.1',
    roughSeconds: 200,
  },
  'kustomize-controller': { ...fluxController('kustomize', 'v1.9.6'), roughSeconds: 300 },
  'source-controller': { ...fluxController('source', 'v1.9.6'), roughSeconds: 180 },
  'helm-controller': { ...fluxController('helm', 'v1.6.0'), roughSeconds: 30 },
  'argo-cd': {
    ...quick,
    module: 'argo-cd',
    package: 'homeostat.dev/test/rig/toolchain/argo-cd',
    version: 'v3.2.11',
    // It passes types of k8s.io/api as protobuf messages, which they are no longer by default.
    tags: 'kubernetes_protomessage_one_more_release',
    roughSeconds: 360,
  },
  // The next two are named as in their images: the API server derives the field manager from that.
  'argocd-applicationset-controller': {
    ...quick,
    module: 'argo-cd',
    package: 'homeostat.dev/test/rig/toolchain/argo-cd/applicationset',
    version: 'v3.2.11',
    tags: 'kubernetes_protomessage_one_more_release',
    roughSeconds: 120,
  },
  keda: {
    ...quick,
    module: 'argo-cd',
    package: 'github.com/kedacore/keda/v2/cmd/operator',
    version: 'v2.20.2',
    roughSeconds: 300,
  },
  // Workloads of a scenario test; the standard library alone.
  'leaking-programs': {
    ...quick,
    module: 'leaking-programs',
    package: 'homeostat.dev/test/rig/toolchain/leaking-programs',
    version: 'v1',
    roughSeconds: 10,
  },
} as const satisfies Record<string, BinaryRecipe>;

/** Names a binary of the table. */
export type GoBinaryName = keyof typeof recipes;

/** Lists how each binary is built, in the order in which a cold build is quickest. */
export const binaries: Readonly<Record<GoBinaryName, BinaryRecipe>> = recipes;

/** Lists the programs that only benchmarks run; `make test-live` does not build them. */
export const benchmarkBinaries: readonly GoBinaryName[] = [
  'otelcol-optimized',
  'otlp-bench',
  'pdata-decode',
  'informer',
  'kube-state-metrics',
];
