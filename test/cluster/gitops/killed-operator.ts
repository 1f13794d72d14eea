// SPDX-License-Identifier: Apache-2.0
// An operator with the permissions of its chart, which can be killed after each write to the API server or to Git.
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { at, listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { NAMESPACE } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { readConnection, writeKubeconfig } from '../../rig/control-plane/kubeconfig.ts';
import { type FaultProxy, startFaultProxy } from '../../rig/fault-proxy/fault-proxy.ts';
import type { RequestInfo } from '../../rig/fault-proxy/request-info.ts';
import type { Gitea } from '../../rig/gitops/gitea.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';

/** The operator's ServiceAccount. */
export const ACCOUNT = { namespace: NAMESPACE, name: 'homeostat' };

/** Names the step that a write is; `null` for those that only display something. */
const stepOf = ({ verb, resource, query }: RequestInfo, text: string): string | null => {
  if (!['create', 'patch'].includes(verb) || query.includes('dryRun')) return null;
  const body: unknown = JSON.parse(text);
  const status = at(body, 'status');
  switch (resource) {
    case 'incidents':
    case 'healingactions':
      return `create ${resource}`;
    case 'healingactions/status':
      return at(status, 'phase') === undefined
        ? `suspension ${textAt(status, 'suspension', 'state')}`
        : `${textAt(status, 'phase')} ${listAt(status, 'doneAt').length}`;
    case 'incidents/status':
      return at(status, 'source') === undefined && !text.includes('"/status/source"')
        ? null
        : `source ${/"pullRequest":\{[^}]*"state":"(\w+)"/.exec(text)?.[1] ?? 'recorded'}`;
    case 'applications':
    case 'deployments':
      if (text.includes('managedFields')) return `hand back ${resource}`;
      if (Array.isArray(body)) return 'revert';
      return at(body, 'spec', 'syncPolicy', 'automated') === null ? 'suspend' : 'resume';
    default:
      return null;
  }
};

const victimOf = ({ resource, name, namespace }: RequestInfo): string =>
  resource === 'applications' ? name : namespace;

/** A process that has ended is replaced at once. */
export class KilledOperator {
  /** The steps after which it was killed, as `NAME: STEP`. */
  readonly kills: string[] = [];
  /** It is killed once after each of these steps about a namespace, Application or repository, by its name. */
  readonly victims = new Map<string, (step: string) => boolean>();
  /** The bundled program. */
  readonly main: string;
  readonly #cluster: ControlPlane;
  #proxy: FaultProxy | undefined;
  #git: Server | undefined;
  #process: OperatorProcess | undefined;
  #running: Promise<void> | undefined;
  #isOver = false;

  constructor(cluster: ControlPlane, main: string) {
    this.main = main;
    this.#cluster = cluster;
  }

  /** The steps whose write was on its way during a kill for another one. The API server may have applied it all the same. */
  get interrupted(): readonly string[] {
    const history = this.#proxy?.history ?? [];
    const answered = new Set(
      history.flatMap(({ kind, request }) => (kind === 'reply' ? request : [])),
    );
    return history
      .filter(({ kind, request }) => kind === 'request' && !answered.has(request))
      .map(({ info, text }) => `${victimOf(info)}: ${stepOf(info, text)}`);
  }

  /** @param names those of repositories, each for the namespace of the same name */
  async start(gitea: Gitea, names: readonly string[], args: readonly string[]): Promise<void> {
    const { dir, watchdog } = this.#cluster;
    const api = `${await this.#proxyGit(gitea)}/api/v1`;
    const repositories = names.map((name) => ({
      url: `${gitea.url}/${gitea.owner}/${name}.git`,
      provider: 'Gitea',
      api,
      token: gitea.token,
      namespaces: [name],
    }));
    const file = join(dir, 'repositories.yaml');
    await writeFile(file, JSON.stringify({ repositories }));
    const options = {
      namespace: NAMESPACE,
      watchdog,
      logFile: join(dir, 'operator.log'),
      main: this.main,
      kubeconfig: await this.#proxyCluster(),
      // With the identity of the dead process, the next one does not wait for the Lease to expire.
      args: [`--git-repositories=${file}`, '--identity=operator', ...args],
    };
    this.#running = (async () => {
      while (!this.#isOver) {
        this.#process = await startOperatorProcess(options);
        if (this.#isOver) this.#process.signal('SIGKILL');
        await this.#process.exited;
      }
    })();
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    this.#process?.signal('SIGKILL');
    await this.#running;
    this.#git?.close();
    await this.#proxy?.stop();
    this.#proxy = undefined;
  }

  /** Returns whether the operator has been killed for this step now. */
  #strikes(name: string, step: string | null): boolean {
    const kill = `${name}: ${step}`;
    if (step === null || !this.victims.get(name)?.(step) || this.kills.includes(kill)) return false;
    this.kills.push(kill);
    this.#process?.signal('SIGKILL');
    return true;
  }

  async #proxyCluster(): Promise<string> {
    const cluster = this.#cluster;
    const direct = await cluster.kubeconfigFor({ serviceAccount: ACCOUNT });
    const { token = '', ca, server } = await readConnection(direct);
    const { certFile, keyFile } = await cluster.pki.issue({
      name: 'proxy',
      commonName: 'proxy',
      addresses: ['127.0.0.1'],
    });
    const loadCredentials = () => Promise.resolve({ tls: { ca }, headers: {} });
    this.#proxy = await startFaultProxy({
      upstream: { server, namespace: NAMESPACE, loadCredentials },
      seed: 1,
      tls: { cert: await readFile(certFile, 'utf8'), key: await readFile(keyFile, 'utf8'), ca },
    });
    this.#proxy.rules.add({
      on: 'after',
      when: (info, body) => this.#strikes(victimOf(info), stepOf(info, body)),
      fault: { kind: 'drop' },
    });
    return writeKubeconfig(join(cluster.dir, 'proxied.kubeconfig'), {
      server: this.#proxy.url,
      caFile: cluster.caFile,
      namespace: NAMESPACE,
      credentials: { token },
    });
  }

  async #proxyGit(gitea: Gitea): Promise<string> {
    this.#git = createServer((incoming, outgoing) => {
      const { method = '', url = '', headers } = incoming;
      const [name = '', resource = ''] = url.split('/').slice(5);
      const upstream = request(`${gitea.url}${url}`, { method, headers }, (response) => {
        if (method !== 'GET' && this.#strikes(name, `git ${method} ${resource}`))
          outgoing.destroy();
        else outgoing.writeHead(response.statusCode ?? 502, response.headers);
        response.pipe(outgoing);
      });
      upstream.on('error', () => outgoing.destroy());
      incoming.pipe(upstream);
    }).listen(0, '127.0.0.1');
    await once(this.#git, 'listening');
    return `http://127.0.0.1:${(this.#git.address() as AddressInfo).port}`;
  }
}
