// SPDX-License-Identifier: Apache-2.0
/** Reads for a scan from an API server. Every request is a GET. */

import { countedWithCommas } from '../../base/domain/text/format.ts';
import { ApiError, isNotFound } from '../../kubernetes/client/api-error.ts';
import { readLogEnd, readLogPart } from '../../kubernetes/client/container-log.ts';
import {
  BUILT_IN,
  collectionPath,
  groupPath,
  type ResourceType,
} from '../../kubernetes/client/resource.ts';
import { listPages } from '../../kubernetes/client/watch/list.ts';
import { SCANNED } from '../../offline/scan/inventory.ts';
import type { Source } from '../../offline/scan/source.ts';
import type { Cluster } from '../cluster.ts';
import { EXIT, NamespaceFailure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';
import { customKinds } from './custom-kinds.ts';

const FIRST_DEADLINE_MS = 10_000;
const CUSTOM_DEADLINE_MS = 6_000;

const isForbidden = (error: unknown): boolean => error instanceof ApiError && error.code === 403;

const whyUnread = (error: unknown): string => {
  if (!(error instanceof ApiError)) throw error;
  return isForbidden(error) ? 'no permission' : error.message;
};

/** Finds the namespace to scan, and the time by the server's clock, since that of a laptop may be wrong. @throws Failure, ApiError */
export const scopeOf = async (cluster: Cluster, asked: Asked) => {
  const tryPods = async (namespace: string | undefined) => {
    const path = collectionPath(BUILT_IN.pods, namespace);
    const { headers } = await cluster.transport.request({
      method: 'GET',
      path,
      query: { limit: '1' },
      deadlineMs: FIRST_DEADLINE_MS,
    });
    return { namespace, nowMs: Date.parse(String(headers['date'])) || asked.now };
  };
  const named = (!asked.allNamespaces && asked.namespace) || undefined;
  const scope = await tryPods(named).catch((error: unknown) => {
    if (!isForbidden(error) || named || asked.allNamespaces) throw error;
    return tryPods(cluster.namespace);
  });
  // Who may read pods need not be allowed to read their namespace.
  if (named && (await cluster.get(BUILT_IN.namespaces, { name: named }).catch(whyUnread)) === null)
    throw new NamespaceFailure(
      EXIT.usage,
      (option) => `namespace ${named} not found; use ${option} to choose another`,
    );
  return { ...scope, isNarrowed: scope.namespace !== named };
};

export const clusterSource = (cluster: Cluster, progress: Asked['progress']): Source => {
  let count = 0;
  // RBAC refuses a list also if the kind is not installed.
  const isAbsent = ({ group, version }: ResourceType) =>
    cluster
      .request({ method: 'GET', path: groupPath(group, version) })
      .then(() => false, isNotFound);
  return {
    list: async ({ name, ...query }, take) => {
      const isKnown = SCANNED.includes(query.type);
      const onPage = (items: readonly object[]): void => {
        for (const each of items) take(each);
        count += items.length;
        progress(`Reading ${query.type.resource}: ${countedWithCommas(count, 'object')} so far`);
      };
      try {
        await listPages(
          cluster.transport,
          { ...query, fieldSelector: name && `metadata.name=${name}` },
          // A dead conversion webhook makes the API server ask for one retry after the other.
          { onPage, ...(!isKnown && { deadlineMs: CUSTOM_DEADLINE_MS }) },
        );
        return null;
      } catch (error) {
        if (query.type === BUILT_IN.pods && !query.labelSelector && !name) throw error;
        const mayBeAbsent = isKnown && isForbidden(error) && query.type.group.includes('.');
        return isNotFound(error) || (mayBeAbsent && (await isAbsent(query.type)))
          ? null
          : whyUnread(error);
      }
    },
    namespace: (name) => cluster.get(BUILT_IN.namespaces, { name }).catch(() => undefined),
    customKinds: () => customKinds(cluster, whyUnread),
    logPart: (of) =>
      readLogPart(cluster, of).then(
        (text) => ({ text }),
        (error) => (isForbidden(error) ? 'Forbidden' : 'Failed'),
      ),
    log: (of) => readLogEnd(cluster, of).catch(whyUnread),
  };
};
