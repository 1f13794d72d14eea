// SPDX-License-Identifier: Apache-2.0
import type { ConditionResult } from '../../api/conditions.ts';
import type { HealingPolicyStatus } from '../../api/healing-policy.ts';
import type { SpanLimit } from '../../base/domain/telemetry/coverage.ts';

/** The type of the condition. */
export const SPAN_RATE_EXCEEDED = 'SpanRateExceeded';

const REMEDY = 'sample whole traces and send request metrics, or add shards';

/** The messages have no rate: it is that of all namespaces, and it changes all the time. */
const EXCEEDED = {
  pairing: {
    reason: 'PairingFull',
    message: `spans arrive too fast to wait for their counterparts, so the service graph misses calls and the diagnosis follows few traces; requests are still counted; ${REMEDY}`,
  },
  following: {
    reason: 'TracesSampled',
    message: `spans arrive too fast for the diagnosis to follow every trace, so it may miss a fault on a rare route; requests are still counted; to choose the traces yourself, ${REMEDY}`,
  },
} as const;

/** Returns the condition for a policy whose workloads send traces, and only while a limit is exceeded. */
export const spanRateConditions = (
  limit: SpanLimit | null,
  rows: Readonly<NonNullable<HealingPolicyStatus['telemetry']>>,
): readonly ConditionResult[] =>
  limit === null || !rows.some(({ traces }) => traces === 'Present')
    ? []
    : [{ type: SPAN_RATE_EXCEEDED, holds: true, ...EXCEEDED[limit] }];
