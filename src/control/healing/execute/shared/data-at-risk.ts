// SPDX-License-Identifier: Apache-2.0
/** Whether the restart of a pod may lose data, judged by its volumes and its image. */
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { runsDataStore } from '../../../../kubernetes/objects/store-image.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import type { ActionFacts } from '../action.ts';

/** Mount paths for temporary files and logs, such as `/tmp` or `/var/run`, whose loss does no harm. */
const SCRATCH_PATH = /\b(tmp|run|cache|shm|pid|var\/log)\b/;

/** Names an emptyDir or hostPath volume in which the container may keep data. */
const localDataVolume = ({ rawTarget, container }: ActionFacts): string | undefined => {
  const named = (list: string, name: unknown) =>
    listAt(rawTarget, 'spec', list).find((each) => at(each, 'name') === name);
  return listAt(named('containers', container), 'volumeMounts')
    .filter((mount) => !at(mount, 'readOnly') && !SCRATCH_PATH.test(textAt(mount, 'mountPath')))
    .map((mount) => textAt(mount, 'name'))
    .find((name) => ['emptyDir', 'hostPath'].some((type) => at(named('volumes', name), type)));
};

/**
 * Warns if the image is a known data store. Without a volume its new pod is empty, answers without errors, and so
 * passes a trial.
 */
export const emptiedStore = ({ rawTarget, target }: ActionFacts): string | null =>
  runsDataStore(rawTarget)
    ? `pod ${target.name} runs a data store, so a restart may lose data`
    : null;

/** Says why a pod may hold data; `null`: nothing suggests it. */
export const dataAtRisk = (facts: ActionFacts): string | null => {
  const { target } = facts;
  const volume = localDataVolume(facts);
  const why = whyStateful(target) ?? (volume ? `can write to volume ${volume}` : null);
  return why && `pod ${target.name} ${why}, so a restart may lose data or interrupt writes`;
};

/**
 * Images of programs that keep nothing worth saving, although charts give them writable volumes or a StatefulSet. The
 * name must come last before the tag or digest, as in `bitnami/pgbouncer:1.23`, so `haproxy-exporter` does not match.
 */
const WITHOUT_DATA =
  /(?:^|[/-])(?:pgbouncer|pgpool|pgcat|odyssey|maxscale|mysql-router|haproxy|envoy|twemproxy|cloud-sql-proxy|memcached)(?:[:@][^/]*)?$/;

/** Returns whether a pod runs a known proxy or cache. */
export const holdsNoData = (rawPod: unknown): boolean =>
  WITHOUT_DATA.test(textAt(listAt(rawPod, 'spec', 'containers')[0], 'image'));
