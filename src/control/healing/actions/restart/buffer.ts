// SPDX-License-Identifier: Apache-2.0
import type { ActionFacts } from '../../execute/action.ts';

/** Memory that grows while a backend is down may be data that waits to be sent, which a restart would lose. */
export const bufferAtRisk = ({ unreachableBackends = [], target }: ActionFacts): string | null =>
  unreachableBackends.length === 0
    ? null
    : `the memory of pod ${target.name} grows while it cannot reach ${unreachableBackends.join(' and ')}, so it may be a buffer of unsent data. A restart loses that data, as an OOM kill would: restore the backend first if you can`;
