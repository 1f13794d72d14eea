// SPDX-License-Identifier: Apache-2.0
/** Reads for a case file from an API server. It sends only GET requests. */

import { isNotFound } from '../../../kubernetes/client/api-error.ts';
import { readLogPart } from '../../../kubernetes/client/container-log.ts';
import { BUILT_IN, type KubeObject, objectPath } from '../../../kubernetes/client/resource.ts';
import type { ApiRequest, Transport } from '../../../kubernetes/client/transport/transport.ts';
import { listPages } from '../../../kubernetes/client/watch/list.ts';
import type { CaseReader } from './case-file.ts';

const DEADLINE_MS = 15_000;
/** Enough to show what was usual before the fault, in all but the busiest logs. */
const LOG_END = { lines: 2_000, bytes: 1_048_576 } as const;

export const apiReader = (transport: Transport): CaseReader => {
  const request = async (sent: ApiRequest) =>
    (await transport.request({ deadlineMs: DEADLINE_MS, ...sent })).body;
  return {
    list: async (type, namespace) => {
      const items: KubeObject[] = [];
      try {
        await listPages(
          transport,
          { type, namespace },
          {
            deadlineMs: DEADLINE_MS,
            onPage: (page) => items.push(...page),
            restarted: () => items.splice(0),
          },
        );
      } catch (error) {
        if (!isNotFound(error)) throw error;
      }
      return items;
    },
    namespace: (name) =>
      request({
        method: 'GET',
        path: objectPath(BUILT_IN.namespaces, { name }),
      }) as Promise<KubeObject>,
    log: (from) => readLogPart({ request }, from, LOG_END),
  };
};
