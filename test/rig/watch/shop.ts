// SPDX-License-Identifier: Apache-2.0
// The demo's shop as a cluster in which nothing of Homeostat is installed, and which records what it is sent.
import type { Clock } from '../../../src/base/domain/runtime/clock.ts';
import { ApiError } from '../../../src/kubernetes/client/api-error.ts';
import { BUILT_IN } from '../../../src/kubernetes/client/resource.ts';
import type { Transport } from '../../../src/kubernetes/client/transport/transport.ts';
import { syncDeployments } from '../../../src/offline/demo/rollouts.ts';
import { DEPLOYMENTS, installShop, SHOP, upgradeShop } from '../../../src/offline/demo/shop.ts';
import {
  ModelApiServer,
  type ModelObject,
  PODS,
} from '../../../src/offline/simulate/api-server.ts';
import { ModelTransport } from '../../../src/offline/watch/model-transport.ts';

const isOfWeb = ({ metadata }: ModelObject): boolean => metadata.labels?.['app'] === 'web';

export const setVariables = (server: ModelApiServer): void => {
  const env = Object.entries({ POOL_SIZE: 'ten', DB_PASSWORD: 'swordfish' });
  server.update(DEPLOYMENTS, { namespace: SHOP, name: 'web' }, ({ metadata, spec }) => {
    const time = new Date(server.nowMs()).toISOString();
    const fieldsV1 = { 'f:spec': { 'f:template': {} } };
    const managedFields = [{ manager: 'kubectl-set', operation: 'Update', time, fieldsV1 }];
    Object.assign(metadata, { generation: 2, managedFields });
    spec.template.spec.containers[0].env = env.map(([name, value]) => ({ name, value }));
  });
};

export class ShopCluster implements Transport {
  readonly server: ModelApiServer;
  /** Each as `METHOD PATH`. */
  readonly sent: string[] = [];
  /** Returns the status with which a path is refused. */
  refuses: (path: string) => number | undefined = () => undefined;
  /** Answers what goes through the proxy of a Service. */
  proxy: ((path: string, query: object) => Promise<unknown>) | undefined;
  readonly #model: ModelTransport;

  constructor(clock: Clock) {
    this.server = new ModelApiServer(clock, { unaudited: true });
    this.#model = new ModelTransport(this.server, []);
    this.server.put(BUILT_IN.namespaces, { metadata: { name: SHOP } });
    installShop(this.server);
    syncDeployments(this.server);
  }

  /** A deploy, by default a Helm upgrade of image and ConfigMap, after which no pod of `web` starts. */
  deployBadly(deploy = upgradeShop): void {
    const { server } = this;
    deploy(server);
    syncDeployments(server);
    const time = new Date(server.nowMs()).toISOString();
    for (const { metadata } of server.peek(PODS).filter(isOfWeb))
      server.update(PODS, metadata, ({ status }) => {
        for (const each of status.conditions) if (/Ready/.test(each.type)) each.status = 'False';
        Object.assign(status.containerStatuses[0], {
          ready: false,
          restartCount: 4,
          state: { waiting: { reason: 'CrashLoopBackOff' } },
          lastState: {
            terminated: { exitCode: 1, reason: 'Error', startedAt: time, finishedAt: time },
          },
        });
      });
    server.update(DEPLOYMENTS, { namespace: SHOP, name: 'web' }, ({ status }) => {
      Object.assign(status, { readyReplicas: 0, availableReplicas: 0 });
    });
  }

  /** New variables, with which no pod of `web` starts. One previous pod still runs. */
  stallRollout(): void {
    const previous = this.server.peek(PODS).find(isOfWeb);
    this.deployBadly(setVariables);
    this.server.put(PODS, Object(previous));
  }

  /** New variables, with which the first new pod crashes. All previous pods still serve. */
  startCrashingPod(): void {
    const { server } = this;
    const previous = server.peek(PODS).filter(isOfWeb);
    this.deployBadly(setVariables);
    for (const { metadata } of server.peek(PODS).filter(isOfWeb).slice(1))
      server.remove(PODS, metadata);
    for (const each of previous) server.put(PODS, Object(each));
    server.update(DEPLOYMENTS, { namespace: SHOP, name: 'web' }, ({ status }) => {
      const ready = previous.length;
      Object.assign(status, { readyReplicas: ready, availableReplicas: ready, updatedReplicas: 1 });
    });
  }

  readonly request: Transport['request'] = async (request) => {
    this.#admit(request.method, request.path);
    const [, proxied] = request.path.split('/proxy');
    if (proxied === undefined || this.proxy === undefined) return this.#model.request(request);
    return { status: 200, headers: {}, body: await this.proxy(proxied, request.query ?? {}) };
  };

  readonly watch: Transport['watch'] = async (request) => {
    this.#admit('WATCH', request.path);
    return this.#model.watch(request);
  };

  readonly close = () => this.#model.close();

  #admit(method: string, path: string): void {
    this.sent.push(`${method} ${path}`);
    const code = this.refuses(path);
    if (code) throw new ApiError({ code, reason: '', message: `refused ${path}`, sent: 'yes' });
  }
}
