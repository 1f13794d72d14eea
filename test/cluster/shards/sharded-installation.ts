// SPDX-License-Identifier: Apache-2.0
// The chart with shards, run beside a control plane: each process has the flags, the ServiceAccount and the
// configuration that the chart gives its pod. Only the addresses differ.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { parse } from 'yaml';
import { listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from '../../chart/helm.ts';
import { type Collector, startCollector } from '../../rig/collector/collector.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';

/** Long enough that a slow machine costs nobody the Lease. */
export const LEASE_MS = 30_000;

/**
 * The Collector adds attributes once it has seen a pod, which then looks like another sender and is heard only after a
 * minute. The window must outlast that, as the default of ten minutes does.
 */
export const VERIFY = { initialDelay: '1s', window: '90s', interval: '1s', minSamples: 3 };

/** Outside a cluster, the Collector has no ServiceAccount. */
export const SHARD_PROCESSORS_OUTSIDE = Object.fromEntries(
  ['', '/sender', '/trusted'].map((name) => [`k8s_attributes${name}`, { auth_type: 'kubeConfig' }]),
);

export class ShardedInstallation {
  readonly #cluster: ControlPlane;
  readonly #shards: readonly string[];
  readonly #replicas = new Map<string, OperatorProcess[]>();
  readonly #services: Server[] = [];
  #main: Promise<string> | null = null;

  constructor(cluster: ControlPlane, shards: readonly string[]) {
    this.#cluster = cluster;
    this.#shards = shards;
  }

  /** Installs or upgrades the chart, without pods. */
  async install(values: object): Promise<void> {
    const lease = `lease.duration=${LEASE_MS / 1_000}s,lease.renewDeadline=25s`;
    // Both the test's senders and the Collector connect from here.
    const senders = 'otlp.trustedSenders={127.0.0.1}';
    const sets = ['--set', `replicas=0,${lease},${senders},shards.names={${this.#shards.join()}}`];
    const own = ['--set-json', `shards.collector=${JSON.stringify(values)}`];
    await mustHelm(
      [
        'upgrade',
        '--install',
        'homeostat',
        CHART,
        NO_POLICY,
        '-n',
        NAMESPACE,
        '--create-namespace',
        ...sets,
        ...own,
      ],
      this.#cluster.kubeconfigPath,
    );
  }

  /** Every process that was started. */
  get processes(): readonly OperatorProcess[] {
    return [...this.#replicas.values()].flat();
  }

  /** The oldest replica of a shard that still runs. */
  first(shard: string): OperatorProcess | undefined {
    return this.#replicas.get(shard)?.find(({ isRunning }) => isRunning);
  }

  /** Starts a replica, whose identity is that of the shard with a number: `a-1`. */
  async start(shard: string, flags: readonly string[] = []): Promise<OperatorProcess> {
    const cluster = this.#cluster;
    const deployment = await this.#get(`/apis/apps/v1`, `deployments/homeostat-shard-${shard}`);
    const [container] = listAt(deployment, 'spec', 'template', 'spec', 'containers');
    const replicas = this.#replicas.get(shard) ?? [];
    const identity = `${shard}-${replicas.length + 1}`;
    this.#main ??= bundleOperator(cluster);
    const operator = await startOperatorProcess({
      main: await this.#main,
      kubeconfig: await this.#kubeconfig('homeostat'),
      namespace: NAMESPACE,
      args: [
        ...listAt(container, 'args').map(String),
        // The processes share one loopback, so each answers queries on its own HTTP port.
        '--query-address=',
        `--identity=${identity}`,
        '--resource-metrics-interval=1s',
        ...flags,
      ],
      logFile: join(cluster.dir, `${identity}.log`),
      watchdog: cluster.watchdog,
    });
    this.#replicas.set(shard, [...replicas, operator]);
    return operator;
  }

  /** Starts the Collector of one node. */
  async startCollector(node: string): Promise<Collector> {
    const configMap = await this.#get('/api/v1', 'configmaps/homeostat-collector');
    const exporters = await Promise.all(
      this.#shards.map(async (shard) => [
        `otlp_grpc/${shard}`,
        { endpoint: await this.#serve(shard) },
      ]),
    );
    const at = (port: number) => ({ endpoint: `127.0.0.1:${port}` });
    return startCollector({
      env: { NODE_NAME: node, KUBECONFIG: await this.#kubeconfig('homeostat-collector') },
      configs: ({ grpc, http, extra }) => [
        parse(textAt(configMap, 'data', 'config.yaml')),
        {
          extensions: { health_check: at(extra) },
          receivers: { otlp: { protocols: { grpc: at(grpc), http: at(http) } } },
          processors: SHARD_PROCESSORS_OUTSIDE,
          exporters: Object.fromEntries(exporters),
        },
      ],
    });
  }

  /** The claims, by namespace and without their ids: `a Owned`. */
  async claims(): Promise<Readonly<Record<string, string>>> {
    const { data = {} } = (await this.#get('/api/v1', 'configmaps/homeostat-shards')) as {
      data?: Record<string, string>;
    };
    return Object.fromEntries(
      Object.entries(data).map(([name, claim]) => [name, claim.replace(/ \S+$/, '')]),
    );
  }

  /** Kills every process. */
  async stop(): Promise<void> {
    for (const each of this.processes) each.signal('SIGKILL');
    await Promise.all(this.processes.map(({ exited }) => exited));
    for (const each of this.#services) each.close();
  }

  /** Stands in for the Service of a shard. @returns its address */
  async #serve(shard: string): Promise<string> {
    const server = createServer((client) => {
      const port = this.first(shard)?.ports.grpc;
      if (port === undefined) return void client.destroy();
      const upstream = connect(port, '127.0.0.1');
      for (const [from, to] of [
        [client, upstream],
        [upstream, client],
      ] as const) {
        from.pipe(to);
        from.on('error', () => undefined).on('close', () => to.destroy());
      }
    });
    this.#services.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  #kubeconfig(name: string): Promise<string> {
    return this.#cluster.kubeconfigFor({ serviceAccount: { namespace: NAMESPACE, name } });
  }

  async #get(api: string, path: string): Promise<unknown> {
    return (await this.#cluster.request('GET', `${api}/namespaces/${NAMESPACE}/${path}`)).body;
  }
}
