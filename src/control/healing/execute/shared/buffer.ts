// SPDX-License-Identifier: Apache-2.0
import type { ActionFacts } from '../action.ts';

/** Memory that grows while a backend is down may be data that waits to be sent. Says why a restart then asks. */
export const bufferAtRisk = ({ signOfBuffer, target }: ActionFacts): string | null =>
  signOfBuffer === undefined
    ? null
    : `the memory of pod ${target.name} ${signOfBuffer}, so it may be a buffer of unsent data. A restart loses that data, as an OOM kill would, and a higher limit keeps it: check the backend first`;
