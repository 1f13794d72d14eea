// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import type { NodeComponentName } from '../../rig/real-node/real-node-cluster.ts';
import {
  type Application,
  applicationObjects,
  type Manifest,
  manifest,
  type Workload,
  workloadObject,
} from './application.ts';
import type { Chaos } from './program.ts';
import type { Stage } from './stage.ts';

/** Changes the application of one namespace. */
export class Injector {
  readonly stage: Stage;
  readonly namespace: string;
  readonly #app: Application;
  readonly #cleanUps: (() => unknown)[] = [];

  constructor(stage: Stage, namespace: string, app: Application) {
    this.stage = stage;
    this.namespace = namespace;
    this.#app = app;
  }

  /** Creates the application, or restores its objects. */
  deploy(): Promise<void> {
    return this.apply(
      manifest('v1', 'Namespace', this.namespace),
      ...applicationObjects(this.#app, this.namespace, this.stage.endpoint),
    );
  }

  async remove(): Promise<void> {
    for (const cleanUp of this.#cleanUps) await cleanUp();
    await this.kubectl(
      'delete',
      'deployments,statefulsets,daemonsets,cronjobs',
      '--all',
      '--wait=false',
    );
  }

  kubectl(...args: string[]): Promise<void> {
    return this.#kubectl(args, '');
  }

  apply(...items: object[]): Promise<void> {
    return this.#kubectl(
      ['apply', '--server-side', '--force-conflicts', '--validate=false', '-f', '-'],
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
    );
  }

  release(name: string, change: Workload): Promise<void> {
    return this.apply(workloadObject(this.#app, name, this.stage.endpoint, change));
  }

  restart(name: string): Promise<void> {
    return this.kubectl('rollout', 'restart', `deployment/${name}`);
  }

  scale(name: string, replicas: number): Promise<void> {
    return this.kubectl('scale', `deployment/${name}`, `--replicas=${replicas}`);
  }

  deletePods(name: string): Promise<void> {
    return this.kubectl('delete', 'pods', '-l', `app=${name}`, '--wait=false');
  }

  wait(seconds: number): Promise<void> {
    return sleep(1_000 * seconds);
  }

  component(name: NodeComponentName) {
    return this.stage.cluster.component(name);
  }

  /** The session stays open, with its locks. */
  async sql(statements: string): Promise<void> {
    const [host] = await this.podIps('postgres');
    const client = new pg.Client({ host, port: 5432, user: 'shop', database: 'postgres' });
    await client.on('error', () => undefined).connect();
    this.#cleanUps.push(() => client.connection.stream.destroy());
    await client.query(statements);
  }

  /** Replacing that pod ends it. */
  async disturbOne(name: string, chaos: Chaos): Promise<void> {
    await this.#disturb((await this.podIps(name)).slice(0, 1), chaos);
  }

  /** Later pods get it too. */
  disturbAll(name: string, chaos: Chaos): Promise<void> {
    return this.#repeat(async () => this.#disturb(await this.podIps(name), chaos));
  }

  /** Drops a share of the packets to the Service `api`. */
  dropPackets(percent: number): Promise<void> {
    const api = this.stage.seen
      .services(this.namespace)
      .find(({ metadata }) => metadata.name === 'api');
    const share = percent < 100 ? `numgen random mod 100 < ${percent}` : '';
    return this.#nft(`table ip ${this.namespace} {
      chain loss {
        type filter hook prerouting priority raw
        ip daddr ${api?.spec.clusterIP} ${share} drop
      }
    }`);
  }

  /** The node's network plugin ignores NetworkPolicies, so this blocks `api` until the policy is edited or deleted. */
  async enforce(policy: Manifest): Promise<void> {
    await this.apply(policy);
    await this.dropPackets(100);
    const exists = () =>
      this.stage.seen.policies(this.namespace).some(({ metadata }) => metadata.generation === 1);
    await this.stage.cluster.waitFor('the NetworkPolicy exists', async () => exists());
    await this.#repeat(async () => exists() || this.#nft(`flush table ip ${this.namespace}`));
  }

  async #repeat(step: () => Promise<unknown>): Promise<void> {
    await step();
    // A pod that is starting refuses the connection, and is reached the next time.
    const timer = setInterval(() => step().catch(() => undefined), 3_000);
    this.#cleanUps.push(() => clearInterval(timer));
  }

  async #kubectl(args: readonly string[], input: string): Promise<void> {
    const { code, stderr } = await this.stage.cluster.kubectl(
      ['-n', this.namespace, ...args],
      input ? { input } : {},
    );
    if (code !== 0) throw new Error(`kubectl ${args.join(' ')} failed: ${stderr}`);
  }

  async #nft(rules: string): Promise<void> {
    const { code, stderr } = await this.stage.cluster.exec(['nft', '-f', '-'], {
      input: `${rules}\n`,
    });
    if (code !== 0) throw new Error(`nft failed: ${stderr}`);
  }

  async podIps(name: string): Promise<string[]> {
    const { body } = await this.stage.cluster.request<{ items: { status: { podIP?: string } }[] }>(
      'GET',
      `/api/v1/namespaces/${this.namespace}/pods?labelSelector=app%3D${name}`,
    );
    const addresses = body.items.flatMap(({ status }) => status.podIP ?? []);
    if (addresses.length === 0) throw new Error(`no pod of ${name} has an address`);
    return addresses;
  }

  #disturb(addresses: readonly string[], chaos: Chaos): Promise<unknown> {
    const request = {
      method: 'PUT',
      body: JSON.stringify(chaos),
      signal: AbortSignal.timeout(10_000),
    };
    return Promise.all(addresses.map((each) => fetch(`http://${each}:8080/chaos`, request)));
  }
}
