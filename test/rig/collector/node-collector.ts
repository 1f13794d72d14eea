// SPDX-License-Identifier: Apache-2.0
// The Collector on the nodes of a cluster, exactly as examples/collector says: the node must have
// the image of `collectorImage`.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ControlPlane } from '../control-plane/control-plane.ts';

const EXAMPLES = join(import.meta.dirname, '../../../examples/collector');
/** Namespace of the examples. */
const NAMESPACE = 'homeostat-system';

interface DaemonSet {
  readonly status?: {
    readonly numberReady?: number;
    readonly desiredNumberScheduled?: number;
  };
}

/** Copies the examples into a folder, with another time between two looks; returns the folder. */
export const nodeCollectorConfig = async (
  folder: string,
  everySeconds: number,
): Promise<string> => {
  const interval = `collection_interval: ${everySeconds}s`;
  for (const file of ['kustomization', 'kubeletstats', 'kubeletstats-daemonset']) {
    const example = await readFile(join(EXAMPLES, `${file}.yaml`), 'utf8');
    const text = example.replace(/collection_interval: \d+s/, interval);
    await writeFile(join(folder, `${file}.yaml`), text);
  }
  return folder;
};

/**
 * Applies the examples as their comments say, and resolves when a Collector is Ready on every node.
 * @param folder a folder with other such files
 */
export const startNodeCollector = async (
  { kubectl, request, waitFor }: Pick<ControlPlane, 'kubectl' | 'request' | 'waitFor'>,
  folder = EXAMPLES,
): Promise<void> => {
  const { code, stderr } = await kubectl(['apply', '-k', folder]);
  if (code !== 0) throw new Error(stderr);
  const path = `/apis/apps/v1/namespaces/${NAMESPACE}/daemonsets/node-collector`;
  await waitFor('a Collector is Ready on every node', async () => {
    const { status } = (await request<DaemonSet>('GET', path)).body;
    const { numberReady = 0, desiredNumberScheduled = 0 } = status ?? {};
    return numberReady > 0 && numberReady === desiredNumberScheduled;
  });
};

/** Returns the last lines of the Collectors' logs. */
export const nodeCollectorLogs = async ({
  kubectl,
}: Pick<ControlPlane, 'kubectl'>): Promise<string> => {
  const selector = 'app.kubernetes.io/name=node-collector';
  const args = ['logs', '-n', NAMESPACE, '-l', selector, '--tail=50', '--prefix'];
  return (await kubectl(args)).stdout;
};
