// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import { NAMESPACE } from '../../chart/helm.ts';
import { IMAGES } from '../cascade/images.ts';
import { serviceObjects } from '../cascade/manifests.ts';
import { PORT } from '../cascade/services.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import { bundledProgram } from '../images/bundled-program.ts';
import { nodeAppImage } from '../images/node-app-image.ts';
import { apply } from '../operator/objects.ts';
import { importArchive } from '../real-node/node-components.ts';
import { DB } from './etcd-pods.ts';
import type { ObservedLab } from './observer.ts';

const PROGRAM = '/app/program.mjs';
const GAP_MS = 200;

/** Starts the Deployment `frontend`, a client of etcd beside the operator, and its customers. */
export const startWeb = async ({ cluster, workers, hosts }: ObservedLab) => {
  const worker = workers[hosts.length]!;
  const content = await bundledProgram(join(import.meta.dirname, 'web-program.ts'));
  await importArchive(
    worker,
    await nodeAppImage({
      name: IMAGES.service,
      files: [{ path: PROGRAM, content }],
      entrypoint: [PROGRAM],
    }),
  );
  await apply(
    cluster,
    serviceObjects({
      namespace: DB,
      name: 'frontend',
      version: '1.0.0',
      defect: {},
      endpoint: `http://homeostat.${NAMESPACE}:4318`,
      nodeName: worker.nodeName,
    }),
  );
  const { body } = await cluster.request<{ spec: { clusterIP: string } }>(
    'GET',
    `/api/v1/namespaces/${DB}/services/frontend`,
  );
  const ask = (): Promise<number> =>
    fetch(`http://${body.spec.clusterIP}:${PORT}`).then(
      ({ status }) => status,
      () => 0,
    );
  await waitFor('it serves', async () => (await ask()) === 200);
  /** The status that each customer got; 0: none. */
  const answers: number[] = [];
  const timer = setInterval(async () => answers.push(await ask()), GAP_MS);
  return {
    /** Gives the answers of so many more customers. */
    async next(count: number): Promise<ReadonlySet<number>> {
      const before = answers.length;
      await waitFor('customers have come', () => answers.length >= before + count);
      return new Set(answers.slice(before));
    },
    stop: () => clearInterval(timer),
  };
};
