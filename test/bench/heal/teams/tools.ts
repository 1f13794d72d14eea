// SPDX-License-Identifier: Apache-2.0
// Deploys a shop with the real Helm, or with the Kustomize in kubectl.
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { mustHelm } from '../../../chart/helm.ts';
import { manifest } from '../application.ts';
import type { Injector } from '../injector.ts';
import { render, type Values } from './shop.ts';

export type Tool = (to: Injector, layers: readonly Values[]) => Promise<unknown>;

const folderWith = async (
  to: Injector,
  files: Record<string, readonly object[]>,
): Promise<string> => {
  const folder = await mkdtemp(join(to.stage.cluster.dir, 'shop-'));
  for (const [name, documents] of Object.entries(files)) {
    const texts = documents.map((each) =>
      stringify(each, { aliasDuplicateObjects: false, version: '1.1' }),
    );
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), texts.join('---\n'));
  }
  return folder;
};

export const runHelm = (to: Injector, ...args: string[]) =>
  mustHelm([...args, '-n', to.namespace], to.stage.cluster.kubeconfigPath);

export const helm: Tool = async (to, layers) => {
  const { configMaps, objects } = render(layers, to.stage.endpoint);
  const version = `1.${layers.length}.0`;
  const labels = { 'helm.sh/chart': `shop-${version}`, 'app.kubernetes.io/instance': 'shop' };
  const chart = await folderWith(to, {
    'Chart.yaml': [{ apiVersion: 'v2', name: 'shop', version }],
    'templates/shop.yaml': [
      ...Object.entries(configMaps).map(([name, data]) =>
        manifest('v1', 'ConfigMap', name, { data }),
      ),
      ...objects,
    ].map((each) => ({ ...each, metadata: { ...each.metadata, labels } })),
  });
  return runHelm(to, 'upgrade', '--install', 'shop', chart, '--disable-openapi-validation');
};

/** The name of a ConfigMap has a hash of its data, and the previous one is pruned. */
export const kustomize: Tool = async (to, layers) => {
  const { configMaps, objects } = render([...layers, { lacksChecksum: true }], to.stage.endpoint);
  const configMapGenerator = Object.entries(configMaps).map(([name, data]) => ({
    name,
    literals: Object.entries(data).map((entry) => entry.join('=')),
  }));
  const folder = await folderWith(to, {
    'kustomization.yaml': [
      { resources: ['shop.yaml'], labels: [{ pairs: { team: 'shop' } }], configMapGenerator },
    ],
    'shop.yaml': objects,
  });
  const prune = ['--prune', '--selector=team=shop', '--prune-allowlist=core/v1/ConfigMap'];
  return to.kubectl('apply', '-k', folder, '--validate=false', '--openapi-patch=false', ...prune);
};
