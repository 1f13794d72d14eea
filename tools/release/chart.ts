// SPDX-License-Identifier: Apache-2.0
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { ensureBinaries } from '../../test/rig/toolchain/ensure-binaries.ts';
import { manifestCrds } from '../generate/manifest-crds.ts';
import { renderManifests } from '../manifests/render.ts';
import { run } from './run.ts';
import type { Workspace } from './workspace.ts';

const root = join(import.meta.dirname, '../..');

/** Writes the chart package, and its default rendering as one file for `kubectl apply -f`. */
export const releaseChart = async ({ version, image, out, scratch }: Workspace): Promise<void> => {
  const chart = join(scratch, 'chart');
  await cp(join(root, 'charts/homeostat'), chart, { recursive: true });
  await cp(join(root, 'LICENSE'), join(chart, 'LICENSE'));
  const file = join(chart, 'values.yaml');
  const values = parseDocument(await readFile(file, 'utf8'));
  values.setIn(['image', 'repository'], image);
  await writeFile(file, values.toString({ lineWidth: 0 }));
  const { helm } = await ensureBinaries(['helm']);
  await run(helm, ['package', chart, '--version', version, '--app-version', version, '-d', out]);

  const files = new Map(await renderManifests(join(out, `homeostat-${version}.tgz`)));
  // kubectl applies in the order of the file.
  const first = [files.get('namespace.yaml'), ...manifestCrds.files().values()];
  for (const name of ['kustomization.yaml', 'namespace.yaml']) files.delete(name);
  const text = [...first, ...files.values()].join('---\n');
  await writeFile(join(out, `homeostat-manifests-${version}.yaml`), text);
};
