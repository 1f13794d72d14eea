// SPDX-License-Identifier: Apache-2.0
/** Memory that grows while a backend is down may be data that waits to be sent. Each check says why an action asks. */
import type { ActionFacts } from '../action.ts';

const asBuffer = ({ signOfBuffer, target }: ActionFacts, risk: string) =>
  signOfBuffer === undefined
    ? null
    : `the memory of pod ${target.name} ${signOfBuffer}, so it may be a buffer of unsent data. ${risk}`;

export const bufferAtRisk = (facts: ActionFacts): string | null =>
  asBuffer(
    facts,
    'A restart loses that data, as an OOM kill would, and a higher limit keeps it: check the backend first',
  );

/** All clients of a backend grow at once and without end, so a resize that does not count their nodes' memory asks. */
export const growingBuffer = (facts: ActionFacts): string | null =>
  asBuffer(
    facts,
    'A higher limit keeps that data, which a restart or an OOM kill loses, but other clients may need the memory of the node too',
  );
