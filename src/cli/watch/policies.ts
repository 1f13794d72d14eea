// SPDX-License-Identifier: Apache-2.0
import { parse } from 'yaml';
import { clusterPolicySpecSchema } from '../../api/cluster-healing-policy.ts';
import { healingPolicySpecSchema, registered } from '../../control/registered.ts';
import type { Manifest } from '../../offline/backtest/replay.ts';
import { manifestsOf } from '../backtest/question.ts';
import { bundledFile } from '../demo/bundled-files.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';

export const RECOMMENDED_EXAMPLE = 'examples/policies/recommended.yaml';

const recommended = async (namespace: string | undefined): Promise<Manifest> => {
  const { apiVersion, kind, metadata, spec } = parse(
    Buffer.from(await bundledFile(RECOMMENDED_EXAMPLE)).toString(),
  );
  if (namespace !== undefined) {
    const own = healingPolicySpecSchema.parse(spec);
    return { apiVersion, kind, metadata: { ...metadata, namespace }, spec: own };
  }
  const all = { ...spec, namespaceSelector: {}, watchKubeSystem: true };
  const ofCluster = clusterPolicySpecSchema(registered).parse(all);
  return { apiVersion, kind: 'ClusterHealingPolicy', metadata, spec: ofCluster };
};

/** Those of `-f`, or the recommended one. @param names of the namespaces @throws Failure */
export const policiesOf = async (
  asked: Asked,
  scope: string | undefined,
  names: readonly string[],
) => {
  const paths = asked.options['filename'] as readonly string[] | undefined;
  if (paths === undefined) return [await recommended(scope)];
  const read = await Promise.all(paths.map((path) => manifestsOf(path, names, asked)));
  const ofCluster = read.flat().find(({ kind }) => kind === 'ClusterHealingPolicy');
  if (ofCluster === undefined || scope === undefined) return read.flat();
  throw new Failure(
    EXIT.usage,
    `ClusterHealingPolicy ${ofCluster.metadata.name} needs all namespaces, and only ${scope} is watched: make it a HealingPolicy, or use -A`,
  );
};
