// SPDX-License-Identifier: Apache-2.0
// A Deployment `web` that Flux or Argo CD deploys from a repository of its own, and heals. Namespace, repository and
// application have the same name.
import { join } from 'node:path';
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { Incident } from '../../../src/api/incident.ts';
import { at, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import type { AuditEvent } from '../../rig/control-plane/audit.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import {
  ARGO_NAMESPACE,
  type ArgoCd,
  application,
  applicationPath,
  applicationSet,
} from '../../rig/gitops/argo-cd.ts';
import { applyObjects, namespaceNamed } from '../../rig/gitops/controller.ts';
import {
  type Flux,
  gitRepository,
  helmRelease,
  kustomization,
  ociRepository,
} from '../../rig/gitops/flux.ts';
import type { Gitea } from '../../rig/gitops/gitea.ts';
import type { Files, Repository } from '../../rig/gitops/repository.ts';
import { fastPolicy, ourObjects, webDeployment } from '../../rig/operator/objects.ts';
import { isAccepted } from '../kill-sweep/writes.ts';
import { startRegistry } from './artifact-registry.ts';

/** The real programs. */
export interface Neighbours {
  readonly cluster: ControlPlane;
  readonly gitea: Gitea;
  readonly flux?: Flux;
  readonly argo: ArgoCd;
  /** Where Argo CD runs, if not in `cluster`. */
  readonly hub?: ControlPlane;
}

/** How a shop is deployed. */
export interface ShopOptions {
  readonly name: string;
  readonly kind: 'Kustomization' | 'HelmRelease' | 'Application';
  /** A pipeline pushes the directory of each commit as an OCI artifact, which is the source. */
  readonly isOci?: boolean;
  /** It gets no policy of its own, and its pods are recreated, so that a bad release does harm. */
  readonly usesClusterPolicy?: boolean;
  /** What creates the Application. An app of apps is named `NAME-root`, and follows the folder `root`. */
  readonly parent?: {
    readonly kind: 'ApplicationSet' | 'Application';
    readonly spec: ShopOptions['spec'];
    /** A release changes the Helm values in the child's manifest. */
    readonly hasValues?: boolean;
  };
  /** Goes over the spec of the application. */
  readonly spec?: Readonly<Record<string, unknown>>;
}

/** What a commit changes besides the tag. */
interface Change {
  /** The pods of `bad` start. */
  readonly isMended?: boolean;
  /** It is not part of the pod template. */
  readonly minReadySeconds?: number;
}

/** Returns whether an entry of the audit log has changed something. */
export const isChange = (event: AuditEvent): boolean =>
  isAccepted(event) && !event.requestURI.includes('dryRun');

export class DeployedShop {
  readonly name: string;
  readonly kind: ShopOptions['kind'];
  readonly path: string;
  readonly #spec: ShopOptions['spec'];
  readonly #neighbours: Neighbours;
  readonly #isOci: boolean;
  readonly #usesClusterPolicy: boolean;
  readonly #parent: ShopOptions['parent'];
  readonly #isChart: boolean;
  #helm: object | undefined;
  #registry: Awaited<ReturnType<typeof startRegistry>> | undefined;
  repository!: Repository;
  goodRevision = '';

  constructor(neighbours: Neighbours, options: ShopOptions) {
    const { name, kind, spec, parent, isOci = false, usesClusterPolicy = false } = options;
    this.#usesClusterPolicy = usesClusterPolicy;
    this.#parent = parent;
    this.#isOci = isOci;
    this.#isChart = kind === 'HelmRelease' || parent?.hasValues === true;
    this.#neighbours = neighbours;
    this.name = name;
    this.kind = kind;
    this.#spec = spec;
    this.path = `/apis/apps/v1/namespaces/${name}/deployments/web`;
  }

  /** Resolves when the good release runs, and a policy watches it. */
  async deploy(): Promise<void> {
    const { cluster, gitea, hub = cluster } = this.#neighbours;
    const { name } = this;
    const chart = { 'app/Chart.yaml': { apiVersion: 'v2', name: 'web', version: '1.0.0' } };
    const files = { ...this.#manifests('good'), ...(this.#isChart && chart) };
    this.repository = await gitea.createRepository(name, files);
    if (this.#parent?.kind === 'Application')
      await this.repository.commit('Add the Application', { 'root/app.yaml': this.application() });
    this.goodRevision = await this.repository.head();
    if (this.#isOci) this.#registry = await startRegistry();
    await this.#push();
    const rollback = { git: 'Suspend', pullRequest: true };
    const policy = fastPolicy(name, {
      triggers: [{ name: 'release', rolloutRegression: { readyWithin: '5s' } }],
      actions: [{ name: 'back', rollback, timeout: '10m', settle: '8m' }],
    });
    await applyObjects(cluster, namespaceNamed(name), ...(this.#usesClusterPolicy ? [] : [policy]));
    await applyObjects(hub, ...this.#applications());
    await this.runs('good');
  }

  /** Commits a release; the pods of `bad` never start. @returns the commit, once the tool has fetched it */
  async release(tag: string, change: Change = {}): Promise<string> {
    const commit = await this.repository.commit(`Release ${tag}`, this.#manifests(tag, change));
    await this.fetch();
    return commit;
  }

  /** Merges the pull request once it is open. */
  async merge(): Promise<void> {
    await this.until(
      'it has a pull request',
      ({ source }) => source?.pullRequest?.state === 'Open',
    );
    const [pullRequest] = await this.repository.pullRequests();
    await this.repository.merge(pullRequest!.number);
    await this.fetch();
  }

  /** Does what a webhook of the Git host does. */
  async fetch(): Promise<void> {
    const { argo, flux } = this.#neighbours;
    if (this.#parent?.hasValues) await argo.refresh(`${this.name}-root`);
    if (this.kind === 'Application') await argo.refresh(this.name);
    else await this.#push().then(() => flux!.reconcile(this.#source()));
  }

  /** Resolves when the tool has compared Git with the cluster once more. */
  async compare(): Promise<void> {
    const { kind, name } = this;
    await this.fetch();
    if (kind !== 'Application')
      await this.#neighbours.flux!.reconcile({ kind, metadata: { namespace: name, name } });
  }

  /** Waits until all pods have a tag. */
  async runs(tag: string): Promise<void> {
    const { cluster } = this.#neighbours;
    await cluster.waitFor(`${this.name} runs ${tag}`, async () => {
      const { body } = await cluster.request('GET', this.path);
      return (
        tagOf(body) === tag &&
        at(body, 'status', 'observedGeneration') === at(body, 'metadata', 'generation') &&
        ['replicas', 'updatedReplicas', 'readyReplicas'].every((n) => at(body, 'status', n) === 3)
      );
    });
  }

  async read(): Promise<{ incidents: readonly Incident[]; actions: readonly HealingAction[] }> {
    const list = (plural: 'incidents' | 'healingactions') =>
      ourObjects(this.#neighbours.cluster, plural, this.name) as Promise<never>;
    return { incidents: await list('incidents'), actions: await list('healingactions') };
  }

  /** Waits until its first Incident meets a condition; a failure quotes the statuses. */
  until(what: string, isMet: (status: NonNullable<Incident['status']>) => boolean) {
    const check = async () => {
      const { incidents, actions } = await this.read();
      const status = incidents[0]?.status;
      if (status !== undefined && isMet(status)) return status;
      const { plot: _, ...shown } = status ?? {};
      throw new Error(JSON.stringify([shown, ...actions.map((each) => each.status)]));
    };
    return this.#neighbours.cluster.waitFor(`${this.name}: ${what}`, check, 15 * 60_000);
  }

  /** Everything that a suspension may change, with the managers of those fields. */
  async settings(): Promise<unknown> {
    const isArgo = this.kind === 'Application';
    const path = isArgo ? applicationPath(this.name) : this.path;
    const { body } = await this.#neighbours.cluster.request('GET', path);
    const managed = (at(body, 'metadata', 'managedFields') as readonly unknown[]).flatMap(
      (each) => {
        const fields = at(each, 'fieldsV1', 'f:spec', 'f:syncPolicy', 'f:automated');
        return fields === undefined
          ? []
          : [[at(each, 'manager'), Object.keys(Object(fields)).filter((key) => key !== '.')]];
      },
    );
    const notes = Object.keys(at(body, 'metadata', 'annotations') ?? {});
    return isArgo
      ? [at(body, 'spec'), notes.filter((key) => key.includes('homeostat')), managed]
      : at(body, 'metadata', 'labels');
  }

  /** Each change of the template in the audit log, as `TAG by USER`. A fight would show as more of them. */
  templates(audit: readonly AuditEvent[]): readonly string[] {
    return audit
      .filter((event) => isChange(event) && event.objectRef?.namespace === this.name)
      .filter(({ objectRef }) => objectRef?.resource === 'deployments' && !objectRef.subresource)
      .toSorted((a, b) => versionOf(a) - versionOf(b))
      .map(({ responseObject, user }) => [tagOf(responseObject), user.username.split(':').at(-1)])
      .filter(([tag], index, all) => tag !== all[index - 1]?.[0])
      .map((each) => each.join(' by '));
  }

  /** The Application as Git or its parent has it. */
  application() {
    const { name, repository } = this;
    const child = application(
      name,
      { url: repository.url, path: 'app', namespace: name },
      this.#spec,
    );
    return {
      ...child,
      spec: { ...child.spec, source: { ...child.spec.source, helm: this.#helm } },
    };
  }

  async #push(): Promise<void> {
    if (this.#registry === undefined) return;
    const { folder, url } = this.repository;
    this.#registry.push(join(folder, 'app'), url, await this.repository.head());
  }

  #source() {
    const { name, repository } = this;
    return this.#registry === undefined
      ? gitRepository(name, name, repository.url)
      : ociRepository(name, name, this.#registry.url);
  }

  #manifests(tag: string, { isMended = false, minReadySeconds }: Change = {}): Files {
    const web = webDeployment(this.name);
    const spec = {
      containers: [{ name: 'web', image: `web:${tag}` }],
      ...(tag === 'bad' && { nodeSelector: { disk: 'missing' } }),
      ...(isMended && { nodeSelector: undefined, hostname: 'web' }),
    };
    const folder = this.#isChart ? 'app/templates' : 'app';
    const template = { ...web.spec.template, spec: this.#parent?.hasValues ? 'POD' : spec };
    const strategy = this.#usesClusterPolicy && { strategy: { type: 'Recreate' } };
    const manifest = { ...web, spec: { ...web.spec, ...strategy, template, minReadySeconds } };
    if (!this.#parent?.hasValues) return { [`${folder}/web.yaml`]: manifest };
    this.#helm = { valuesObject: { pod: spec } };
    return {
      [`${folder}/web.yaml`]: JSON.stringify(manifest).replace(
        '"POD"',
        ' {{ toJson .Values.pod }} ',
      ),
      ...(this.repository && { 'root/app.yaml': this.application() }),
    };
  }

  #applications(): readonly object[] {
    const { name, kind } = this;
    const { url } = this.repository;
    const parent = this.#parent;
    if (parent?.kind === 'ApplicationSet')
      return [applicationSet(this.application(), parent.spec ?? {})];
    if (parent)
      return [
        application(`${name}-root`, { url, path: 'root', namespace: ARGO_NAMESPACE }, parent.spec),
      ];
    if (kind === 'Application') return [this.application()];
    const source = this.#source();
    const path = this.#isOci ? './' : 'app';
    const create = kind === 'HelmRelease' ? helmRelease : kustomization;
    return [source, create(name, name, { source, path }, { interval: '20s', ...this.#spec })];
  }
}

const tagOf = (deployment: unknown): string =>
  textAt(deployment, 'spec', 'template', 'spec', 'containers', '0', 'image').replace('web:', '');

/** The position of a write among all others. */
export const versionOf = ({ responseObject }: AuditEvent): number =>
  Number(textAt(responseObject, 'metadata', 'resourceVersion'));
