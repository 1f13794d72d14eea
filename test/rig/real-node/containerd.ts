// SPDX-License-Identifier: Apache-2.0
// Configuration of the container runtime and of the pod network, as text.

/** Is where the runtime listens, inside the node. */
export const CONTAINERD_SOCKET = '/run/containerd/containerd.sock';

/** Names the programs and folders of a node's container runtime; all absolute. */
export interface ContainerdInput {
  /** Folder for images and snapshots. */
  readonly root: string;
  readonly runc: string;
  /** Folder with the CNI plugins. */
  readonly pluginFolder: string;
  /** Folder with the network configuration. */
  readonly networkFolder: string;
  readonly sandboxImage: string;
}

const quoted = (values: readonly string[]): string => values.map((each) => `'${each}'`).join(', ');

/** Lists plugins that a node of tests has no use for, some of which fail without their devices. */
const DISABLED = [
  'io.containerd.snapshotter.v1.aufs',
  'io.containerd.snapshotter.v1.blockfile',
  'io.containerd.snapshotter.v1.btrfs',
  'io.containerd.snapshotter.v1.devmapper',
  'io.containerd.snapshotter.v1.erofs',
  'io.containerd.snapshotter.v1.zfs',
  'io.containerd.nri.v1.nri',
  // It would create /opt/containerd on the machine.
  'io.containerd.internal.v1.opt',
  'io.containerd.internal.v1.tracing',
  'io.containerd.tracing.processor.v1.otlp',
] as const;

/** Returns containerd.toml, in the format that both containerd 1.6 and 2 read. */
export const containerdConfig = (input: ContainerdInput): string => `version = 2
root = '${input.root}'
state = '/run/containerd'
disabled_plugins = [${quoted(DISABLED)}]

[grpc]
address = '${CONTAINERD_SOCKET}'

[plugins.'io.containerd.grpc.v1.cri']
sandbox_image = '${input.sandboxImage}'
# Without CAP_SYS_RESOURCE no process may lower its score, and every sandbox would fail.
restrict_oom_score_adj = true
disable_apparmor = true

[plugins.'io.containerd.grpc.v1.cri'.containerd]
snapshotter = 'overlayfs'
default_runtime_name = 'runc'

[plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc]
runtime_type = 'io.containerd.runc.v2'

[plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc.options]
BinaryName = '${input.runc}'
SystemdCgroup = false

[plugins.'io.containerd.grpc.v1.cri'.cni]
bin_dir = '${input.pluginFolder}'
conf_dir = '${input.networkFolder}'
`;

/**
 * Returns the network configuration: a bridge, addresses from one range, no masquerade, since
 * pods must not leave the node's own network.
 */
export const podNetwork = (podCidr: string): string =>
  JSON.stringify({
    cniVersion: '1.0.0',
    name: 'pods',
    plugins: [
      {
        type: 'bridge',
        bridge: 'pods0',
        isGateway: true,
        ipMasq: false,
        hairpinMode: true,
        ipam: {
          type: 'host-local',
          ranges: [[{ subnet: podCidr }]],
          routes: [{ dst: podCidr.includes(':') ? '::/0' : '0.0.0.0/0' }],
        },
      },
    ],
  });
