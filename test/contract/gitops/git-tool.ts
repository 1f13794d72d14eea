// SPDX-License-Identifier: Apache-2.0
/** Deploys the objects of a {@link RevertStage} from Git, and heals their drift every second unless it is suspended. */
import { isDeepStrictEqual } from 'node:util';
import { GITOPS_KINDS } from '../../../src/control/gitops/application.ts';
import type { ListedRepository, PullRequest } from '../../../src/control/gitops/git-host.ts';
import { GitHistory, hashOf } from '../../model/git-history.ts';
import { memoryHosts } from '../../model/memory-hosts.ts';
import { DEPLOYMENTS, type Json, noteWrite, timestamp } from '../../soak/cluster/objects.ts';
import { MAPS, type RevertStage, SERVICES, WEB } from '../loop/revert-stage.ts';

const PLACE = { namespace: 'shop', name: 'shop' };
const SOURCE = { repoURL: 'https://git.test/shop', path: 'apps' };
const FLUX = 'kustomize.toolkit.fluxcd.io';
const OBJECTS = [
  { kind: 'ConfigMap', collection: MAPS, partOf: (each: Json) => each.data },
  { kind: 'Service', collection: SERVICES, partOf: (each: Json) => each.spec.selector },
  {
    kind: 'Deployment',
    collection: DEPLOYMENTS,
    partOf: (each: Json) => each.spec.template.spec.containers[0],
  },
] as const;

/** By kind: the data, the selector, and the container. */
export type Change = Partial<Record<(typeof OBJECTS)[number]['kind'], object>>;

export class GitTool {
  /** The kinds that it has written, in order. */
  readonly applied: string[] = [];
  /** By branch. */
  readonly pullRequests = new Map<string, PullRequest>();
  isListed = true;
  hasToken = false;
  head = '';
  readonly #stage: RevertStage;
  readonly #kind: 'Application' | 'Kustomization';
  readonly #history = new GitHistory();
  readonly #manifests: Record<string, Json> = {};

  constructor(stage: RevertStage, kind: 'Application' | 'Kustomization') {
    [this.#stage, this.#kind] = [stage, kind];
    const { server, cluster } = stage;
    const [spec, labels] =
      kind === 'Application'
        ? [
            { source: SOURCE, destination: { name: 'in-cluster' }, syncPolicy: { automated: {} } },
            { 'argocd.argoproj.io/instance': 'shop_shop' },
          ]
        : [
            { sourceRef: { kind: 'GitRepository', name: 'shop' }, path: SOURCE.path },
            { [`${FLUX}/name`]: 'shop', [`${FLUX}/namespace`]: 'shop' },
          ];
    server.put(GITOPS_KINDS.GitRepository, {
      metadata: PLACE,
      spec: { url: SOURCE.repoURL, ref: { branch: 'main' } },
    });
    server.put(GITOPS_KINDS[kind], { kind, metadata: PLACE, spec, status: { history: [] } });
    for (const { kind, collection } of OBJECTS)
      server.update(collection, WEB, (object: Json) => {
        Object.assign(object, { kind, apiVersion: object.apiVersion ?? 'v1' });
        object.metadata.labels = { ...object.metadata.labels, ...labels };
        this.#manifests[kind] = structuredClone({ ...object, metadata: WEB, status: undefined });
      });
    stage.surroundings = { git: { repository: (...place) => this.#repository(...place) } };
    const step = cluster.step.bind(cluster);
    cluster.step = () => {
      this.#reconcile();
      return step();
    };
    this.commit({});
  }

  /** The kinds that it leaves alone. */
  get suspended(): readonly string[] {
    const { syncPolicy } = this.#stage.server.find(GITOPS_KINDS[this.#kind], PLACE)!.spec;
    return OBJECTS.filter(({ collection }) =>
      syncPolicy
        ? !syncPolicy.automated
        : this.#stage.get(collection).metadata.labels[`${FLUX}/reconcile`],
    ).map(({ kind }) => kind);
  }

  commit(change: Change): string {
    for (const { kind, partOf } of OBJECTS)
      Object.assign(partOf(this.#manifests[kind]), change[kind]);
    const files = OBJECTS.map(({ kind }) => [
      `apps/${kind}.yaml`,
      JSON.stringify(this.#manifests[kind]),
    ]);
    this.head = this.#history.add(
      this.head ? [this.head] : [],
      'Change',
      Object.fromEntries(files),
      'dev',
    );
    this.#reconcile();
    return this.head;
  }

  async #repository(url: string, namespace: string): Promise<ListedRepository | null> {
    const reads = await memoryHosts(this.#history, () => this.isListed).repository(url, namespace);
    const { pullRequests: all, hasToken } = this;
    return (
      reads && {
        ...reads,
        hasToken,
        defaultBranch: async () => 'main',
        branchHead: async (branch) => (branch === 'main' ? this.head : null),
        createBranch: async () => undefined,
        findPullRequest: async ({ head }) => all.get(head) ?? null,
        openPullRequest: async ({ head }) =>
          all.set(head, { number: all.size, url: `${url}/${all.size}`, state: 'Open' }).get(head)!,
        closePullRequest: async (number) =>
          void Object.assign([...all.values()][number]!, { state: 'Closed' }),
      }
    );
  }

  #reconcile(): void {
    const { server, clock, cluster } = this.#stage;
    const isArgo = this.#kind === 'Application';
    const manager = isArgo ? 'argocd-controller' : 'kustomize-controller';
    const isSynced = ({ kind, collection, partOf }: (typeof OBJECTS)[number]): boolean =>
      isDeepStrictEqual(partOf(this.#stage.get(collection)), partOf(this.#manifests[kind]));
    const due = OBJECTS.filter((each) => !isSynced(each) && !this.suspended.includes(each.kind));
    for (const { kind, collection, partOf } of due) {
      const manifest = structuredClone(this.#manifests[kind]);
      this.applied.push(kind);
      if (collection === DEPLOYMENTS)
        cluster.edit(WEB.name, { template: manifest.spec.template }, manager);
      else
        server.update(collection, WEB, (object: Json) => {
          Object.assign(partOf(object), partOf(manifest));
          noteWrite(
            object,
            { manager, fieldsV1: { [object.data ? 'f:data' : 'f:spec']: {} } },
            clock.wallMs(),
          );
        });
    }
    const [now, revision] = [timestamp(clock.wallMs()), this.head];
    const resources = OBJECTS.map((each) => ({
      ...WEB,
      group: each.collection.group,
      kind: each.kind,
      status: isSynced(each) ? 'Synced' : 'OutOfSync',
    }));
    server.update(GITOPS_KINDS.GitRepository, PLACE, (each) =>
      Object.assign(each, { status: { artifact: { revision } } }),
    );
    server.update(GITOPS_KINDS[this.#kind], PLACE, ({ status }) => {
      const { history } = status;
      if (isArgo) {
        if (due.length > 0 || history.length === 0)
          history.push({ revision, source: SOURCE, deployStartedAt: now, deployedAt: now });
        return Object.assign(status, {
          sync: { revision, comparedTo: { source: SOURCE } },
          reconciledAt: now,
          resources,
        });
      }
      const digest = hashOf(this.#manifests);
      const isSame = (each: Json): boolean => each.digest === digest;
      if (!history.some(isSame)) history.push({ digest, firstReconciled: now });
      Object.assign(history.find(isSame), { lastReconciled: now, metadata: { revision } });
      const entries = resources.map(({ group, kind }) => ({ id: `shop_web_${group}_${kind}` }));
      return Object.assign(status, {
        lastAttemptedRevision: revision,
        conditions: [{ type: 'Ready', status: 'True' }],
        inventory: { entries },
      });
    });
  }
}
