// SPDX-License-Identifier: Apache-2.0
/**
 * A {@link CauseWorld} whose workloads one application deploys from Git. The tool heals drift once a second, unless it
 * is suspended in a way that the real one honours; test/cluster/gitops shows that with the real ones.
 */
import { GITOPS_KINDS } from '../../src/control/gitops/application.ts';
import { at } from '../../src/kubernetes/objects/raw-json.ts';
import type { ModelObject } from '../../src/offline/simulate/api-server.ts';
import { CauseWorld, CHAIN } from './cause-world.ts';
import { contrastAgainst, disturbanceAt } from './disturbances.ts';
import { type Files, GitHistory, hashOf } from './git-history.ts';
import { memoryHosts } from './memory-hosts.ts';

/** The image tags that a commit has, by workload. */
type Tags = Readonly<Record<string, string>>;

/** The tag with which every workload begins. */
export const GOOD = '5d9c7b';
/** The tag that fails, like every other that begins with `bad`. */
export const BAD = 'bad001';
/** Where Deployments live. */
export const DEPLOYMENTS = { group: 'apps', resource: 'deployments' };
/** The sync settings with which the Application begins. */
export const AUTOMATED = { prune: true, selfHeal: true };

const namespace = 'shop';
const URL = 'https://git.example.com/shop.git';
const SKIP = 'kustomize.toolkit.fluxcd.io/reconcile';

/** Writes the file of a workload, which also reads the ConfigMap of its name. */
export const manifestOf = (name: string, tag: string): string =>
  `kind: Deployment
metadata: { name: ${name} }
spec:
  template:
    spec:
      containers:
        - { name: app, image: "shop:${tag}", envFrom: [{ configMapRef: { name: ${name}, optional: true } }] }
`;

export class GitOpsWorld extends CauseWorld {
  readonly kind: 'Application' | 'Kustomization';
  readonly place: { readonly namespace: string; readonly name: string };
  /** What the tool has deployed, as `WORKLOAD TAG`. */
  readonly deployed: string[] = [];
  #tags: Tags = Object.fromEntries(CHAIN.map((name) => [name, GOOD]));
  readonly history = new GitHistory();
  /** Whether the administrator has listed the repository. */
  isListed = true;
  #head: string | undefined;
  readonly #seen = new Set(CHAIN.map((name) => `${name} ${GOOD}`));

  constructor(kind: GitOpsWorld['kind'], rollback: object = {}, policy: object = {}) {
    super({
      actions: [{ name: 'back', rollback: { git: 'Suspend', ...rollback } }],
      safety: { cooldown: { perTarget: '10s', perAction: '1s' } },
      ...policy,
    });
    const isArgo = kind === 'Application';
    this.kind = kind;
    this.place = { namespace: isArgo ? 'argocd' : namespace, name: 'shop' };
    const sourceRef = { kind: 'GitRepository', name: 'shop' };
    const spec = isArgo
      ? {
          source: { repoURL: URL, path: 'apps' },
          destination: { server: 'https://kubernetes.default.svc' },
          syncPolicy: { automated: AUTOMATED, syncOptions: ['ServerSideApply=true'] },
        }
      : { sourceRef, path: 'apps' };
    this.server.put(GITOPS_KINDS[kind], { kind, metadata: this.place, spec, status: {} });
    this.server.put(GITOPS_KINDS.GitRepository, { metadata: this.place, spec: { url: URL } });
    const managedFields = [
      {
        manager: isArgo ? 'argocd-controller' : 'kustomize-controller',
        operation: 'Apply',
        apiVersion: 'apps/v1',
        fieldsV1: { 'f:spec': { 'f:template': { 'f:spec': {} } } },
      },
    ];
    const labels = isArgo
      ? { 'argocd.argoproj.io/instance': 'shop' }
      : {
          'kustomize.toolkit.fluxcd.io/name': 'shop',
          'kustomize.toolkit.fluxcd.io/namespace': namespace,
        };
    for (const name of CHAIN)
      this.edit(name, ({ metadata }) =>
        Object.assign(metadata, { managedFields, labels: { ...metadata.labels, ...labels } }),
      );
    this.argocdSuspendable = ['argocd/shop'];
    this.git = memoryHosts(this.history, () => this.isListed);
    this.commit({});
    this.restart();
    this.#reconcile();
  }

  /** Pushes a commit, which the tool sees within a second. */
  commit(tags: Tags, more: Files = {}): string {
    this.#tags = { ...this.#tags, ...tags };
    const files = Object.entries(this.#tags).map(([name, tag]) => [
      `apps/${name}.yaml`,
      manifestOf(name, tag),
    ]);
    const parents = this.#head === undefined ? [] : [this.#head];
    this.#head = this.history.add(
      parents,
      'Change',
      { ...Object.fromEntries(files), ...more },
      'dev',
    );
    return this.#head;
  }

  /** Commits a bad tag, after the good one has run for a while. Workloads with the same one would go back together. */
  async release(...names: readonly string[]): Promise<void> {
    await this.clock.advance(120_000);
    this.commit(Object.fromEntries(names.map((name, index) => [name, BAD + (index || '')])));
    this.#reconcile();
    await this.clock.advance(10_000);
  }

  workload(name = 'stock'): ModelObject {
    return this.server.find(DEPLOYMENTS, { namespace, name })!;
  }

  application(): ModelObject {
    return this.server.find(GITOPS_KINDS[this.kind], this.place)!;
  }

  tagOf(name = 'stock'): string {
    return this.workload(name).spec.template.spec.containers[0].image.split(':')[1];
  }

  edit(name: string, change: (workload: ModelObject) => void): void {
    this.server.update(DEPLOYMENTS, { namespace, name }, change);
  }

  editApplication(change: (application: ModelObject) => void): void {
    this.server.update(GITOPS_KINDS[this.kind], this.place, change);
  }

  isSuspended(name = 'stock'): boolean {
    if (this.kind === 'Application') {
      const { automated } = this.application().spec.syncPolicy;
      return automated === undefined || automated.enabled === false;
    }
    const { metadata } = this.workload(name);
    return [metadata.labels, metadata.annotations].some((each) => at(each, SKIP) === 'disabled');
  }

  /** Applies what Git has for a workload, as a manual sync does even while it is suspended. */
  sync(name = 'stock'): void {
    const tag = this.#tags[name] ?? GOOD;
    const key = `${name} ${tag}`;
    this.deployed.push(key);
    if (this.#seen.has(key))
      this.edit(name, ({ spec }) => {
        spec.template.spec.containers[0].image = `shop:${tag}`;
      });
    else this.workloads.get(name)!.rollOut(tag);
    this.#seen.add(key);
  }

  /** Also starts a new operator whenever one has died. */
  override async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      if (this.operator.isStruck) this.restart();
      this.#reconcile();
      const failing = CHAIN.filter((name) => this.tagOf(name).startsWith('bad'));
      this.fail(...failing);
      this.disturbances = failing.map(
        (name) =>
          this.disturbances.find(({ suspects }) => suspects[0].party.name === name) ??
          disturbanceAt(
            [{ name, workload: this.subject(name).workload }],
            { release: contrastAgainst(this.tagOf(name)) },
            this.clock.wallMs(),
          ),
      );
      await super.pass(1);
    }
  }

  /** Lets time pass until a condition holds. @throws after five minutes */
  async until(isMet: () => boolean): Promise<void> {
    for (let seconds = 0; !isMet(); seconds += 1) {
      if (seconds === 300) {
        const all = [...this.state.incidents(), ...this.state.actions()];
        throw new Error(
          `not met: ${isMet}\n${JSON.stringify(all.map(({ status }) => [status?.reason, status?.message]))}`,
        );
      }
      await this.pass(1);
    }
  }

  #reconcile(): void {
    const drifted = CHAIN.filter((name) => this.tagOf(name) !== this.#tags[name]);
    const applied = drifted.filter((name) => !this.isSuspended(name));
    for (const name of applied) this.sync(name);
    const revision = this.#head!;
    const now = new Date(this.clock.wallMs()).toISOString();
    this.editApplication(({ spec, status }) => {
      status.history ??= [];
      if (this.kind === 'Kustomization') return this.#reportAsFlux(status, revision, now);
      const { source } = spec;
      if (applied.length > 0 || status.history.length === 0)
        status.history.push({ revision, source, deployStartedAt: now });
      status.sync = { revision, comparedTo: { source } };
      status.reconciledAt = now;
      status.resources = CHAIN.map((name) => ({
        group: 'apps',
        kind: 'Deployment',
        namespace,
        name,
        status: this.tagOf(name) === this.#tags[name] ? 'Synced' : 'OutOfSync',
      }));
    });
  }

  #reportAsFlux(status: ModelObject['status'], commit: string, now: string): void {
    const [revision, digest] = [`main@sha1:${commit}`, hashOf(this.history.find(commit)?.files)];
    const isSame = (each: { digest: string }): boolean => each.digest === digest;
    if (!status.history.some(isSame)) status.history.push({ digest, firstReconciled: now });
    Object.assign(status.history.find(isSame), { lastReconciled: now, metadata: { revision } });
    status.lastAttemptedRevision = revision;
    status.conditions = [{ type: 'Ready', status: 'True' }];
    status.inventory = {
      entries: CHAIN.map((name) => ({ id: `${namespace}_${name}_apps_Deployment` })),
    };
    this.server.update(GITOPS_KINDS.GitRepository, this.place, (repository) => {
      repository.status = { artifact: { revision } };
    });
  }
}
