// SPDX-License-Identifier: Apache-2.0
// A shop in one namespace of a cluster, with customers. Several stand side by side.
import { get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import type { ControlPlane } from '../control-plane/control-plane.ts';
import { apply, namespaceObject } from '../operator/objects.ts';
import { weighNodeGroup } from '../real-node/cgroups.ts';
import type { RealNodeCluster } from '../real-node/real-node-cluster.ts';
import { startRealNode } from '../real-node/start-real-node.ts';
import { seededRandom } from '../seeded-random.ts';
import { shopImages } from './images.ts';
import { databaseObjects, serviceObjects } from './manifests.ts';
import { type Defect, PORT, SERVICES, type ServiceName } from './services.ts';

const REQUESTS_PER_SECOND = 10;
const LOGIN = 'inventory-login';
const SHARE_OF_BUYERS = 0.8;

/** Without it, each question for the stock reads the whole table. */
export const CREATE_INDEX = 'CREATE INDEX stock_by_sku ON stock (sku)';
const SCHEMA = [
  'CREATE UNLOGGED TABLE stock AS SELECT n / 8 AS sku, n % 7 AS quantity FROM generate_series(1, 800000) n',
  CREATE_INDEX,
  'VACUUM ANALYZE stock',
  // Four connections serve five of these a second, and eight are asked for.
  "CREATE FUNCTION at_supplier(int) RETURNS int AS 'SELECT 0 FROM pg_sleep(0.8)' LANGUAGE sql",
];

/** Starts a node for shops, which is served first when the machine is busy. */
export const startShopNode = async (name: string): Promise<RealNodeCluster> => {
  const cluster = await startRealNode({ name, images: await shopImages() });
  await weighNodeGroup(cluster.netnsName, 20);
  return cluster;
};

type Cluster = Pick<ControlPlane, 'kubectl' | 'request' | 'waitFor'>;

/** Five services, a database and customers. */
export class Shop {
  readonly namespace: string;
  /** The status that each customer got, in order; 0: none. */
  readonly answers: number[] = [];
  readonly #cluster: Cluster;
  readonly #hasDatabase: boolean;
  readonly #hasSettingsInEnv: boolean;
  readonly #hasLogin: boolean;
  readonly #endpoint: string;
  #releases = 0;
  #isClosed: boolean = false;

  /**
   * @param endpoint where OTLP/HTTP goes
   * @param options without a database it needs nothing but Node.js, and also runs on a process node
   */
  constructor(
    cluster: Cluster,
    namespace: string,
    endpoint: string,
    { hasDatabase = true, hasSettingsInEnv = false, hasLogin = false } = {},
  ) {
    this.#hasDatabase = hasDatabase;
    this.#hasSettingsInEnv = hasSettingsInEnv;
    this.#hasLogin = hasLogin;
    this.#cluster = cluster;
    this.namespace = namespace;
    this.#endpoint = endpoint;
  }

  /** Resolves when all its pods are Ready. */
  async build(): Promise<void> {
    await apply(this.#cluster, [
      namespaceObject(this.namespace),
      ...Object.keys(SERVICES).map((name) => ({
        apiVersion: 'v1',
        kind: 'ConfigMap',
        data: { defect: '{}' },
        metadata: { name, namespace: this.namespace },
      })),
      ...(this.#hasLogin ? [this.#login('first')] : []),
      ...(this.#hasDatabase ? databaseObjects(this.namespace) : []),
      ...(Object.keys(SERVICES) as ServiceName[]).flatMap((name) => this.#objects(name, {})),
    ]);
    await this.kubectl('wait', '--for=condition=Available', 'deploy', '--all', '--timeout=5m');
    if (!this.#hasDatabase) return;
    await this.#cluster.waitFor('PostgreSQL answers', () => this.sql('SELECT 1').then(() => true));
    for (const statement of SCHEMA) await this.sql(statement);
  }

  /** Lets customers come, at random and whether or not others are served, until `close`. */
  async serve(seed: number): Promise<void> {
    const [host, random] = [await this.#address('frontend'), seededRandom(seed)];
    while (!this.#isClosed) {
      const path = random() < SHARE_OF_BUYERS ? '/buy' : '/browse';
      get({ host, port: PORT, path }, (reply) => {
        this.answers.push(reply.resume().statusCode ?? 0);
      }).on('error', () => this.answers.push(0));
      await sleep((-1_000 * Math.log(1 - random())) / REQUESTS_PER_SECOND);
    }
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Begins the rollout of a new version. */
  release(name: ServiceName, defect: Defect): Promise<void> {
    this.#releases += 1;
    return apply(this.#cluster, this.#objects(name, defect));
  }

  /** Edits the ConfigMap that a running program follows. */
  configure(name: ServiceName, defect: Defect): Promise<string> {
    const data = { defect: JSON.stringify(defect) };
    return this.kubectl('patch', `configmap/${name}`, '-p', JSON.stringify({ data }));
  }

  /** Changes a running program; the cluster does not hear of it. */
  async afflict(name: ServiceName, defect: Defect): Promise<void> {
    const url = `http://${await this.#address(name)}:${PORT}`;
    await (await fetch(url, { method: 'PUT', body: JSON.stringify(defect) })).text();
  }

  /** Changes the password with which `orders` calls `inventory`, in the Secret and at the server. */
  async rotatePassword(password: string): Promise<void> {
    await apply(this.#cluster, [this.#login(password)]);
    await this.afflict('inventory', { password });
  }

  async sql(statement: string): Promise<void> {
    const client = new Client({
      host: await this.#address('postgres'),
      port: 5432,
      user: 'shop',
      database: 'postgres',
      connectionTimeoutMillis: 10_000,
    });
    await client.connect();
    await client.query(statement).finally(() => client.end());
  }

  /** Runs kubectl in its namespace and returns the output. @throws when that fails */
  async kubectl(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#cluster.kubectl(['-n', this.namespace, ...args]);
    if (code !== 0) throw new Error(stderr);
    return stdout;
  }

  #login(password: string): object {
    const metadata = { name: LOGIN, namespace: this.namespace };
    return { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { password } };
  }

  #objects(name: ServiceName, defect: Defect): readonly object[] {
    const [{ namespace }, version] = [this, `1.${this.#releases}.0`];
    const [endpoint, hasDatabase] = [this.#endpoint, this.#hasDatabase];
    return serviceObjects({
      namespace,
      name,
      endpoint,
      version,
      defect: this.#hasSettingsInEnv ? null : defect,
      hasDatabase,
      ...(this.#hasLogin && name === 'orders' && { login: LOGIN, replicas: 2 }),
    });
  }

  async #address(name: string): Promise<string> {
    const path = `/api/v1/namespaces/${this.namespace}/services/${name}`;
    const { body } = await this.#cluster.request<{ spec: { clusterIP: string } }>('GET', path);
    return body.spec.clusterIP;
  }
}
