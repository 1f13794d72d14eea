// SPDX-License-Identifier: Apache-2.0
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PATIENCE_MS } from '../../patience.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { ensureRolloutKinds } from '../toolchain/module-yaml.ts';
import { createComponent } from './component.ts';
import type { ControlPlane } from './control-plane.ts';

/** Installs the kinds of Argo Rollouts and starts its controller for one namespace. @returns what removes both */
export const startArgoRollouts = async (
  cluster: Pick<ControlPlane, 'kubectl' | 'dir' | 'watchdog' | 'kubeconfigPath'>,
  namespace: string,
): Promise<() => Promise<void>> => {
  const name = 'argo-rollouts';
  const [programs, kinds] = [await ensureBinaries([name]), await ensureRolloutKinds()];
  const withKinds = async (...args: readonly string[]): Promise<void> => {
    const { code, stderr } = await cluster.kubectl([...args, '-f', kinds]);
    if (code !== 0) throw new Error(stderr);
  };
  await withKinds('apply', '--server-side', '--force-conflicts');
  await withKinds('wait', '--for=condition=Established', `--timeout=${PATIENCE_MS}ms`);
  const logFile = join(cluster.dir, `${name}-${namespace}.log`);
  const controller = createComponent({
    name,
    logFile,
    watchdog: cluster.watchdog,
    command: () => [
      programs[name],
      `--kubeconfig=${cluster.kubeconfigPath}`,
      '--leader-elect=false',
      '--namespaced',
      `--namespace=${namespace}`,
      '--metricsPort=0',
      '--healthzPort=0',
    ],
    env: { POD_NAMESPACE: namespace },
    isReady: async () => (await readFile(logFile, 'utf8')).includes('Started controller'),
  });
  await controller.start();
  return async () => {
    await controller.stop('SIGKILL');
    await withKinds('delete');
  };
};
