// SPDX-License-Identifier: Apache-2.0
/**
 * A {@link CauseWorld} whose `stock` a Kustomization deploys from a repository. The source controller runs beside the
 * loop, because it speaks real HTTP while the clock is virtual.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { EventSink } from '../../src/base/domain/cluster/cluster.ts';
import type { GroupStanding } from '../../src/base/domain/cluster/group-standing.ts';
import { GITOPS_KINDS } from '../../src/control/gitops/application.ts';
import { holdsBadTemplate } from '../../src/control/gitops/bad-template.ts';
import { createGitHosts } from '../../src/control/gitops/hosts/listed-hosts.ts';
import { SourceController } from '../../src/control/healing/source/controller.ts';
import type { SourcePorts } from '../../src/control/healing/source/pull-request-checks.ts';
import { Targets } from '../../src/kubernetes/cache/targets.ts';
import { watchedState } from '../../src/offline/backtest/watched-state.ts';
import type { ModelObject } from '../../src/offline/simulate/api-server.ts';
import { silentLog } from '../rig/silent-log.ts';
import { CauseWorld } from './cause-world.ts';
import type { Files, TestRepository } from './git-history.ts';

/** The manifest of `stock`. */
export const STOCK = 'apps/shop/stock.yaml';
/** Writes that manifest. */
export const manifest = (tag: string, more = ''): string =>
  `kind: Deployment\nmetadata:\n  name: stock\nspec:\n  template:\n    spec:\n      containers:\n        - image: shop:${tag}\n${more}`;
/** The files before the release. */
export const GOOD_FILES = {
  [STOCK]: manifest('5d9c7b'),
  'apps/shop/old one#1.yaml': 'kind: ConfigMap # größer\n',
  'apps/shop/check.sh': 'true\n',
};
/** The change of the release. */
export const BAD_FILES = { [STOCK]: manifest('77aa01') };

interface Sources {
  readonly ports: SourcePorts;
  readonly controller: SourceController;
}

const PLACE = { namespace: 'flux-system', name: 'shop' };

export class SourceWorld extends CauseWorld {
  /** What the source controller is told of every workload. */
  group: GroupStanding | undefined;
  readonly repository: TestRepository;
  readonly events: Parameters<EventSink['emit']>[0][] = [];
  /** Aborts when the source controller is to stop. */
  readonly term = new AbortController();
  /** For the controllers that start from now on. */
  timeoutMs = 60_000;
  readonly #file = join(mkdtempSync(join(tmpdir(), 'homeostat-git-')), 'repositories.yaml');
  readonly #state = watchedState(this.server);
  readonly #targets = new Targets();
  #sources: Sources | undefined;

  constructor(repository: TestRepository, policy: object = {}) {
    super({ actions: [{ name: 'back', rollback: { pullRequest: true } }], ...policy });
    onTestFinished(() => rmSync(join(this.#file, '..'), { recursive: true }));
    this.repository = repository;
    this.list();
    const { hostname, pathname } = new URL(repository.entry.url);
    const url = `ssh://git@${hostname}:2222${pathname}`;
    const sourceRef = { kind: 'GitRepository', name: 'shop' };
    this.server.put(GITOPS_KINDS.GitRepository, {
      metadata: PLACE,
      spec: { url, ref: { branch: 'main' } },
    });
    this.server.put(GITOPS_KINDS.Kustomization, {
      metadata: PLACE,
      spec: { sourceRef, path: './apps/shop/' },
      status: { history: [], inventory: { entries: [{ id: 'shop_stock_apps_Deployment' }] } },
    });
    this.editStock(({ metadata }) => {
      const fieldsV1 = { 'f:spec': { 'f:template': {} } };
      const manager = {
        manager: 'kustomize-controller',
        operation: 'Apply',
        apiVersion: 'apps/v1',
      };
      Object.assign(metadata, { managedFields: [{ ...manager, fieldsV1 }] });
      metadata.labels = {
        ...metadata.labels,
        'kustomize.toolkit.fluxcd.io/name': PLACE.name,
        'kustomize.toolkit.fluxcd.io/namespace': PLACE.namespace,
      };
    });
  }

  get incident() {
    return this.state.incidents()[0]!;
  }

  get source() {
    return this.incident?.status?.source;
  }

  /** Writes the administrator's file. */
  list(change: object = {}): void {
    const entry = { ...this.repository.entry, namespaces: ['shop'], ...change };
    writeFileSync(this.#file, JSON.stringify({ repositories: [entry] }));
  }

  editStock(change: (workload: ModelObject) => void): void {
    this.server.update(
      { group: 'apps', resource: 'deployments' },
      { namespace: 'shop', name: 'stock' },
      change,
    );
  }

  editKustomization(change: (application: ModelObject) => void): void {
    this.server.update(GITOPS_KINDS.Kustomization, PLACE, change);
  }

  /** Lets Flux fetch a commit, without applying it. */
  fetch(commit: string): void {
    this.server.update(GITOPS_KINDS.GitRepository, PLACE, (repository) => {
      repository.status = { artifact: { revision: `main@sha1:${commit}` } };
    });
  }

  /** Deploys the good files, then what `push` commits, and lets `stock` fail. */
  async release(push = () => this.repository.commit('Release', BAD_FILES), files: Files = {}) {
    const good = await this.repository.commit('Good', { ...GOOD_FILES, ...files });
    this.#apply(good);
    await this.clock.advance(120_000);
    const bad = await push();
    this.#apply(bad);
    this.workloads.get('stock')!.rollOut();
    await this.clock.advance(10_000);
    this.fail('stock');
    this.blame({}, ['stock']);
    return { good, bad };
  }

  /** Starts a source controller that remembers nothing. */
  startSources(): Sources {
    const { clock, timeoutMs } = this;
    const ports = {
      clock,
      state: this.#state,
      log: silentLog,
      group: () => this.group,
      leadership: this.operator.leadership,
      cluster: this.server.portFor('operator'),
      events: { emit: (event: SourceWorld['events'][number]) => this.events.push(event) },
      git: createGitHosts(this.#file, { clock, timeoutMs, onError: () => undefined }),
    };
    const controller = new SourceController(ports, {
      operatorNamespace: 'homeostat-system',
      operatorMaxMode: 'Auto',
      resourceMetricsIntervalMs: 10_000,
      argocdNamespace: 'argocd',
    });
    this.#sources = { ports, controller };
    return this.#sources;
  }

  /** Lets time pass for both; with a step, only the source controller runs. */
  async run(seconds: number, stepSeconds?: number): Promise<void> {
    for (let left = seconds; left > 0; left -= stepSeconds ?? 1) {
      await (stepSeconds === undefined ? this.pass(1) : this.clock.advance(stepSeconds * 1_000));
      const { controller } = this.#sources ?? this.startSources();
      for (const { run } of controller.recordTasks()) await run();
      const watched = this.#targets.refresh(this.#state, this.#state.takeChanges());
      for (const { run } of controller.hostTasks(watched, this.term.signal)) await run();
    }
  }

  /** Asks whether Git holds the bad template. */
  async answer(): Promise<string> {
    const { ports } = this.#sources ?? this.startSources();
    return (await holdsBadTemplate(ports, this.source!, this.subject('stock').workload, null))
      .answer;
  }

  #apply(commit: string): void {
    const now = new Date(this.clock.wallMs()).toISOString();
    this.fetch(commit);
    this.editKustomization(({ status }) =>
      status.history.unshift({
        digest: `sha256:${commit}`,
        firstReconciled: now,
        lastReconciled: now,
        metadata: { revision: `main@sha1:${commit}` },
      }),
    );
  }
}
