// SPDX-License-Identifier: Apache-2.0
// A commit breaks a ConfigMap, a Service or a whole deploy under real Flux and real Argo CD, both healing drift. It is
// reverted, gets its pull request in real Gitea, and is resumed. The short form is test/contract/gitops/revert.test.ts.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { TOLERANT } from '../../contract/gitops/parent-model.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import {
  type ArgoCd,
  application,
  applicationSet,
  startApplicationSets,
  startArgoCd,
} from '../../rig/gitops/argo-cd.ts';
import { applyObjects } from '../../rig/gitops/controller.ts';
import { type Flux, gitRepository, kustomization, startFlux } from '../../rig/gitops/flux.ts';
import { type Gitea, startGitea } from '../../rig/gitops/gitea.ts';
import type { Files } from '../../rig/gitops/repository.ts';
import { deploymentOf, LiveShops, settingsOf } from '../revert/live-shops.ts';
import { isChange, versionOf } from './deployed-shop.ts';

vi.setConfig({ maxConcurrency: 9 });

const CASES = (['flux', 'argo', 'argo-set'] as const).flatMap((tool) =>
  (['configmap', 'service', 'deploy'] as const).map((broken) => ({
    name: `${tool}-${broken}`,
    tool,
    broken,
  })),
);
type Case = (typeof CASES)[number];

let shops: LiveShops;
let gitea: Gitea;
let flux: Flux;
let argo: ArgoCd;

const setting = (mode: string): Files => ({ 'app/settings.yaml': settingsOf({ MODE: mode }) });
const unused = (name: string): Files => ({
  [`app/${name}.yaml`]: { ...settingsOf({ A: 'a' }), metadata: { name } },
});
const selector = (app: string): Files => ({
  'app/service.yaml': {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { selector: { app }, ports: [{ port: 8080 }] },
  },
});
const images = ({ name, broken }: Case, image: string): Files =>
  Object.fromEntries(
    (broken === 'deploy' ? ['web', 'worker'] : ['web']).map((each) => [
      `app/${each}.yaml`,
      deploymentOf(name, each, image),
    ]),
  );

beforeAll(async () => {
  const cluster = await startControlPlane({ name: 'git-revert' });
  shops = new LiveShops(cluster);
  [gitea, flux, argo] = await Promise.all([
    startGitea(cluster),
    startFlux(cluster),
    startArgoCd(cluster),
  ]);
  await startApplicationSets(cluster);
  const names = CASES.map(({ name }) => name);
  const repositories = names.map((name) => ({
    url: `${gitea.url}/${gitea.owner}/${name}.git`,
    provider: 'Gitea',
    token: gitea.token,
    namespaces: [name],
  }));
  const file = join(cluster.dir, 'repositories.yaml');
  await writeFile(file, JSON.stringify({ repositories }));
  const suspendable = names.map((name) => `argocd/${name}`);
  await shops.start(names, {
    step: { git: 'Suspend', pullRequest: true },
    values: [`gitops.argocd.suspendable={${suspendable}}`],
    args: [`--git-repositories=${file}`, `--argocd-suspendable=${suspendable}`],
  });
}, 60 * 60_000);

afterAll(() => shops?.stop());

/** Who has changed the broken value, in order. A fight would show as more of them. */
const writersOf = async ({ name, broken }: Case) =>
  (await shops.cluster.audit.read())
    .filter((event) => isChange(event) && event.objectRef?.namespace === name)
    .toSorted((a, b) => versionOf(a) - versionOf(b))
    .map(({ responseObject, user }) => ({
      value: textAt(
        responseObject,
        ...(broken === 'service' ? ['spec', 'selector', 'app'] : ['data', 'MODE']),
      ),
      writer: user.username.split(':').at(-1),
    }))
    .filter(({ value }) => value !== '')
    .filter(({ value }, index, all) => value !== all[index - 1]?.value)
    .map(({ writer }) => writer);

it.concurrent.each(CASES)(
  '$name',
  async (options) => {
    const { name, tool, broken } = options;
    const { cluster } = shops;
    const files = { ...setting('good'), ...selector('web'), ...images(options, 'one') };
    const repository = await gitea.createRepository(name, files);
    const source = gitRepository(name, name, repository.url);
    const ofFlux = [source, kustomization(name, name, { source, path: 'app' })];
    const child = application(name, { url: repository.url, path: 'app', namespace: name });
    const ofArgo = tool === 'argo' ? child : applicationSet(child, TOLERANT.ApplicationSet);
    await applyObjects(cluster, ...(tool === 'flux' ? ofFlux : [ofArgo]));
    const compare = () => (tool === 'flux' ? flux.reconcile(...ofFlux) : argo.refresh(name));
    const deploy = async (message: string, change: Files) => {
      const commit = await repository.commit(message, change);
      await cluster.waitFor(`${name} has applied "${message}"`, async () => {
        const status = await compare();
        return tool === 'flux'
          ? textAt(status, 'lastAppliedRevision').endsWith(commit)
          : textAt(status, 'operationState', 'syncResult', 'revision') === commit &&
              textAt(status, 'operationState', 'phase') === 'Succeeded';
      });
      return commit;
    };
    await shops.known(name, Object.keys(files).length);
    const release = images(options, 'two');
    const goodRevision = await deploy('Release a good image', release);
    await shops.known(name, Object.keys(files).length + Object.keys(release).length);
    const before = await shops.healthy(name);

    const bad = {
      configmap: setting('bad'),
      service: selector('wbe'),
      deploy: { ...setting('bad'), ...images(options, 'three') },
    }[broken];
    const badRevision = await deploy('Break it', bad);
    if (broken === 'configmap') await cluster.kubectl(['delete', 'pods', '--all', '-n', name]);
    const { spec } = await shops.approve(name);
    const found = await shops.until(name, 'it has a pull request', (incidents) =>
      incidents.find(
        ({ metadata, status }) =>
          metadata.name === spec.incidentRef.name && status?.source?.pullRequest?.state === 'Open',
      ),
    );
    expect(found.status?.source).toMatchObject({ goodRevision, badRevision });

    const other = await repository.commit('Add a ConfigMap', unused('other'));
    await compare();
    await shops.until(name, 'the other commit is found to be no fix', (_, actions) =>
      actions.some(
        ({ status }) =>
          status?.suspension?.state === 'Suspended' &&
          status.suspension.message.includes(other.slice(0, 12)),
      ),
    );
    expect(await shops.healthy(name)).toBe(before);

    const pullRequests = await repository.pullRequests();
    expect(pullRequests).toHaveLength(1);
    await repository.merge(pullRequests[0]!.number);
    expect(await repository.git('diff', '--name-only', goodRevision)).toBe('app/other.yaml');
    await compare();
    const actions = await shops.until(
      name,
      'it is resolved',
      (incidents, all) => incidents.every(({ status }) => status?.state === 'Resolved') && all,
    );
    expect(actions).toMatchObject([
      { status: { suspension: { state: 'Resumed', reason: 'FixedInGit' } } },
    ]);
    if (tool !== 'flux') await argo.ready(name);
    expect(await shops.healthy(name)).toBe(before);
    const user = tool === 'flux' ? 'kustomize-controller' : 'argocd-application-controller';
    expect(await writersOf(options)).toEqual([user, user, 'homeostat']);

    await deploy('Change all of it', {
      ...setting('better'),
      ...selector('next'),
      ...images(options, 'three'),
    });
    expect(await shops.healthy(name)).toMatch(/^better (three )+next$/);
  },
  900_000,
);
