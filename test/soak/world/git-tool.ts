// SPDX-License-Identifier: Apache-2.0
/**
 * A repository with a directory for each service, and the tool that deploys it. Flux applies a new commit at once and
 * heals drift at its interval; Argo CD does both at once. It also notes the truth about each suspension.
 */
import { stringify } from 'yaml';
import { GITOPS_KINDS } from '../../../src/control/gitops/application.ts';
import { hashOf as digestOf, GitHistory } from '../../model/git-history.ts';
import { memoryHosts } from '../../model/memory-hosts.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { hashOf } from '../cluster/deployments.ts';
import { DEPLOYMENTS, type Json, timestamp } from '../cluster/objects.ts';
import { type GitOps, NAMESPACE, START_MS } from '../episode.ts';

/** What Git has for a service. Only the template and the configuration change how its pods behave. */
interface Desired {
  readonly template: Json;
  readonly config: number;
  readonly comment?: string;
  readonly replicas?: number;
  readonly chartLabel?: string;
}

/** A time in which the tool left a service alone. */
export interface Suspended {
  readonly service: string;
  readonly fromS: number;
  /** When Git first had something else for it. */
  fixedS: number;
  untilS: number;
}

type Target = Pick<Cluster, 'server' | 'clock' | 'workload' | 'edit' | 'hashOf'>;

const URL = 'https://git.example.com/shop/deploy';
const PLACE = { namespace: NAMESPACE, name: 'shop' };
const PATH = 'deploy';
const SKIP = 'kustomize.toolkit.fluxcd.io/reconcile';

const meaningOf = ({ template, config }: Desired): string => `${hashOf(template)} ${config}`;

const filesOf = (name: string, { template, config, comment, replicas, chartLabel }: Desired) => {
  const metadata = { name, labels: { 'helm.sh/chart': chartLabel } };
  const workload = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { replicas, template },
  };
  const map = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: `${name}-config` },
    data: { config: `${config}` },
  };
  return [
    [`${PATH}/${name}/deployment.yaml`, `# ${comment ?? name}\n${stringify(workload)}`],
    [`${PATH}/${name}/config.yaml`, stringify(map)],
  ];
};

export class GitTool {
  readonly history = new GitHistory();
  readonly hosts = memoryHosts(this.history);
  readonly desired = new Map<string, Desired>();
  /** What Git had for each service before its last release. */
  readonly previous = new Map<string, Desired>();
  readonly suspensions: Suspended[] = [];
  readonly #cluster: Target;
  readonly #options: GitOps;
  readonly #applied = new Map<string, string>();
  #head: string | undefined;
  #fetched: string | undefined;

  /** Takes over the services as they run now. */
  constructor(cluster: Target, options: GitOps, names: readonly string[]) {
    [this.#cluster, this.#options] = [cluster, options];
    const { server } = cluster;
    const sourceRef = { kind: this.#sourceKind, name: PLACE.name };
    const spec = this.#isArgo
      ? {
          source: { repoURL: URL, path: PATH, directory: { recurse: true } },
          destination: { name: 'in-cluster' },
          syncPolicy: { automated: { selfHeal: true } },
        }
      : { sourceRef, path: options.tool === 'flux-oci' ? './' : PATH };
    server.put(this.#type, { metadata: PLACE, spec, status: {} });
    if (!this.#isArgo)
      server.put(GITOPS_KINDS[sourceRef.kind], { metadata: PLACE, spec: { url: URL } });
    const labels = this.#isArgo
      ? { 'argocd.argoproj.io/instance': `${NAMESPACE}_shop` }
      : {
          'kustomize.toolkit.fluxcd.io/name': 'shop',
          'kustomize.toolkit.fluxcd.io/namespace': NAMESPACE,
        };
    for (const name of names) {
      const {
        metadata,
        spec: { template },
      } = cluster.workload(name);
      server.update(DEPLOYMENTS, metadata, (next) => {
        Object.assign(next.metadata, {
          labels: { ...metadata.labels, ...labels },
          managedFields: [],
        });
      });
      cluster.edit(name, { template }, this.#manager);
      this.commit(name, { template, config: 0 });
    }
  }

  get #isArgo(): boolean {
    return this.#options.tool === 'argo';
  }

  get #type() {
    return GITOPS_KINDS[this.#isArgo ? 'Application' : 'Kustomization'];
  }

  get #sourceKind(): 'OCIRepository' | 'GitRepository' {
    return this.#options.tool === 'flux-oci' ? 'OCIRepository' : 'GitRepository';
  }

  get #manager(): string {
    return this.#isArgo ? 'argocd-controller' : 'kustomize-controller';
  }

  /** Pushes a change of one service. */
  commit(name: string, change: Partial<Desired>): void {
    const before = this.desired.get(name);
    if (before !== undefined && change.template !== undefined) this.previous.set(name, before);
    const desired = { ...before!, ...change };
    this.desired.set(name, desired);
    const parents = this.#head === undefined ? [] : [this.#head];
    this.#head = this.history.add(
      parents,
      `Update ${name}`,
      Object.fromEntries(filesOf(name, desired)),
      'dev',
    );
  }

  /** Returns whether the tool would leave a service alone. */
  isSuspended(name: string): boolean {
    return this.#isArgo
      ? this.#cluster.server.find(this.#type, PLACE)?.spec.syncPolicy.automated === undefined
      : this.#cluster.workload(name).metadata.labels?.[SKIP] === 'disabled';
  }

  /** Returns whether a service has the template that Git has. */
  isSynced(name: string): boolean {
    return this.#cluster.hashOf(name) === hashOf(this.desired.get(name)!.template);
  }

  /** Does what is due in this second. */
  step(): void {
    const nowS = (this.#cluster.clock.wallMs() - START_MS) / 1_000;
    const isNew = this.#head !== this.#fetched;
    if (!isNew && nowS % 5 !== 0) return;
    for (const name of this.desired.keys()) this.#note(name, nowS);
    if (!isNew && !this.#isArgo && nowS % this.#options.intervalS !== 0) return;
    const active = [...this.desired].filter(([name]) => !this.isSuspended(name));
    const drifted = active.filter(([name]) => !this.isSynced(name));
    for (const [name, { template }] of drifted)
      this.#cluster.edit(name, { template }, this.#manager);
    for (const [name, desired] of active) this.#applied.set(name, meaningOf(desired));
    this.#fetched = this.#head;
    if (this.#isArgo) this.#reportAsArgo(drifted.length > 0);
    else this.#reportAsFlux();
  }

  /** Argo CD holds every service, but only for the sake of one that was rolled back. */
  #note(service: string, nowS: number): void {
    const open = this.suspensions.find(
      (each) => each.service === service && each.untilS === Infinity,
    );
    const applied = this.#applied.get(service);
    const isRolledBack =
      applied !== undefined && !applied.startsWith(this.#cluster.hashOf(service));
    if (open === undefined) {
      if (this.isSuspended(service) && isRolledBack) {
        this.suspensions.push({ service, fromS: nowS, fixedS: Infinity, untilS: Infinity });
        this.#note(service, nowS);
      }
      return;
    }
    if (meaningOf(this.desired.get(service)!) !== applied)
      open.fixedS = Math.min(open.fixedS, nowS);
    if (!this.isSuspended(service)) open.untilS = nowS;
  }

  #reportAsArgo(hasSynced: boolean): void {
    const { server, clock } = this.#cluster;
    const [revision, now] = [this.#head, timestamp(clock.wallMs())];
    server.update(this.#type, PLACE, ({ spec: { source }, status }) => {
      status.history ??= [];
      if (hasSynced || status.history.length === 0)
        status.history.push({ revision, source, deployStartedAt: now, deployedAt: now });
      status.sync = { revision, comparedTo: { source } };
      status.reconciledAt = now;
      status.resources = [...this.desired.keys()].map((name) => ({
        group: 'apps',
        kind: 'Deployment',
        namespace: NAMESPACE,
        name,
        status: this.isSynced(name) ? 'Synced' : 'OutOfSync',
      }));
    });
  }

  #reportAsFlux(): void {
    const { server, clock } = this.#cluster;
    const [origin, now] = [`main@sha1:${this.#head}`, timestamp(clock.wallMs())];
    const isOci = this.#sourceKind === 'OCIRepository';
    const revision = isOci ? `latest@sha256:${digestOf(origin).repeat(2).slice(0, 64)}` : origin;
    const annotations = {
      'org.opencontainers.image.source': URL,
      'org.opencontainers.image.revision': origin,
    };
    server.update(GITOPS_KINDS[this.#sourceKind], PLACE, (source) => {
      source.status = { artifact: { revision, ...(isOci && { metadata: annotations }) } };
    });
    const digest = digestOf(
      [...this.desired.values()].map(({ comment: _, ...rendered }) => rendered),
    );
    server.update(this.#type, PLACE, ({ status }) => {
      const history: Json[] = status.history ?? [];
      const own = history.find((each) => each.digest === digest) ?? {
        digest,
        firstReconciled: now,
      };
      Object.assign(own, {
        lastReconciled: now,
        metadata: { revision, ...(isOci && { originRevision: origin }) },
      });
      Object.assign(status, {
        ...(this.#options.tool !== 'flux-old' && {
          history: [own, ...history.filter((each) => each !== own)].slice(0, 5),
        }),
        lastAppliedRevision: revision,
        lastAttemptedRevision: revision,
        conditions: [{ type: 'Ready', status: 'True' }],
        inventory: {
          entries: [...this.desired.keys()].map((name) => ({
            id: `${NAMESPACE}_${name}_apps_Deployment`,
          })),
        },
      });
    });
  }
}
