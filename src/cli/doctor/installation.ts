// SPDX-License-Identifier: Apache-2.0
/** Reads how the operator was installed, so that the checks and their commands fit that installation. */
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { DEFAULT_NAME, DEFAULT_PLACE } from '../defaults.ts';
import type { Installation } from '../manifests/permissions.ts';
import { operatorPods } from '../operator-pages.ts';
import { newestOf, settingOf } from '../operator-pod.ts';
import { installationOfPod, shardNamesOf } from '../shards.ts';
import type { CheckContext } from './check.ts';

/** Reads the settings of the operator's newest pod: right after an upgrade, the old pods still run. */
export const installationOf = async ({
  cluster,
  operator,
}: Pick<CheckContext, 'cluster' | 'operator'>): Promise<
  Installation & { readonly revertSecret: string; readonly watchesStores: boolean }
> => {
  const { items } = await operatorPods(cluster, operator);
  const pod = newestOf(items);
  const flag = (name: string): string => settingOf(pod, name);
  return {
    namespace: operator,
    account: textAt(pod, 'spec', 'serviceAccountName') || DEFAULT_NAME,
    leaseName: installationOfPod(pod) || DEFAULT_NAME,
    revertSecret: flag('revert-secret'),
    watchesStores: flag('watch-stores') === 'true',
    shards: shardNamesOf(items),
    watched: flag('watch-namespaces').split(',').filter(Boolean),
  };
};

export const operatorFlag = ({ operator }: Pick<CheckContext, 'operator'>): string =>
  operator === DEFAULT_PLACE ? '' : ` --operator ${operator}`;

/** The command that applies what `manifests` prints for this installation. */
export const applyCommand = (program: string, what: string, installation: Installation): string => {
  const { namespace, account, leaseName, watched, shards = [] } = installation;
  const flags = [
    operatorFlag({ operator: namespace }),
    account === DEFAULT_NAME ? '' : ` --account ${account}`,
    leaseName === DEFAULT_NAME ? '' : ` --lease-name ${leaseName}`,
    watched.length === 0 ? '' : ` --watch ${watched.join(',')}`,
    shards.length === 0 ? '' : ` --shards ${shards.join(',')}`,
  ];
  return `${program} manifests ${what}${flags.join('')} | kubectl apply -f -`;
};
