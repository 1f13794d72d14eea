// SPDX-License-Identifier: Apache-2.0
/**
 * Whether anything in a pod could act on what its Sentinel says. After a hello, a cut-off Sentinel names a primary that
 * its pod cannot reach. A sidecar that repairs this with `SENTINEL FAILOVER` promotes the stale member in a higher epoch,
 * and all Sentinels follow that epoch when the partition ends. Pure.
 */
import { posix } from 'node:path';
import { isSidecar } from '../../../../kubernetes/objects/pod-facts.ts';
import { listAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { DataRisk } from '../../../../theory/replication/probe.ts';
import { isMeshContainer, isPassive, lastingProgramOf, nameOf } from '../containers.ts';
import type { MemberPod } from '../replication.ts';

/** The programs, and the images whose entrypoint runs them. */
const SERVER_OR_SENTINEL = /^(redis|valkey)(-server|-sentinel)?$/;
/** They write the configuration, and then replace themselves with the program. */
const BITNAMI_START_SCRIPT = /^\/opt\/bitnami\/scripts\/start-scripts\/start-(node|sentinel)\.sh$/;

const runsOnlyDatabase = (container: unknown): boolean => {
  const program = lastingProgramOf(container) ?? '';
  return SERVER_OR_SENTINEL.test(posix.basename(program)) || BITNAMI_START_SCRIPT.test(program);
};

/**
 * Says why no Sentinel of the group may get a hello; `undefined`: every container is known to ignore it.
 * All pods count, since a sidecar may ask any Sentinel through a Service.
 */
export const helloObstacleOf = ({
  template,
  pods,
}: {
  readonly template: unknown;
  readonly pods: readonly Pick<MemberPod, 'containers'>[];
}): string | undefined => {
  const initContainers = listAt(template, 'spec', 'initContainers');
  const containers = listAt(template, 'spec', 'containers');
  if (containers.length === 0) return 'The containers of the pods are not known';
  const declared = new Set([...containers, ...initContainers].map(nameOf));
  const injected = pods.flatMap((pod) => pod.containers).filter((name) => !declared.has(name));
  // One is the server and one the Sentinel. A third with such an image is there for something else.
  const database = containers.filter(runsOnlyDatabase).slice(0, 2);
  const [unknown] = [
    ...[...containers, ...initContainers.filter(isSidecar)]
      .filter((each) => !database.includes(each) && !isPassive(each))
      .map(nameOf),
    ...injected.filter((name) => !isMeshContainer(name)),
  ];
  return unknown === undefined
    ? undefined
    : `Container ${unknown} may start a failover if its Sentinel names a primary that it cannot reach`;
};

export const withoutHelloRisk = (obstacle: string): DataRisk => ({
  setting: 'containers',
  message: `${obstacle}. So Homeostat disconnects the clients of a replaced primary, but does not tell a cut-off Sentinel about the new one. If clients keep asking that Sentinel, they return to the replaced primary: connect those through a proxy that follows the majority of the Sentinels.`,
});
