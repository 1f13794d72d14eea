// SPDX-License-Identifier: Apache-2.0
/** Samples are judged by their times: a clock that is wrong makes them stale, or comes from the future. */
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import { timeAt } from '../../kubernetes/objects/raw-json.ts';
import type { Check, Finding } from './check.ts';

/** The API server tells whole seconds, and an answer takes time, in ms. */
const TOLERANCE_MS = 5_000;
/** A kubelet writes the time of its node every 10 seconds, and every 40 at the latest when it is busy, in ms. */
const RENEWAL_MS = 40_000;
/** A node that has been silent for longer is away, whatever its clock says, in ms. */
const AWAY_MS = 600_000;

const skewText = (ms: number): string =>
  `${Math.round(Math.abs(ms) / 1000)}s ${ms > 0 ? 'ahead' : 'behind'}`;

const MEND = 'sudo timedatectl set-ntp true';

/** Compares the clocks of the nodes and of this machine with that of the API server. */
export const clocks: Check = async ({ cluster }) => {
  // First, since a slow answer would make what a node wrote meanwhile come from the future.
  const leases = await cluster.list({ type: BUILT_IN.leases, namespace: 'kube-node-lease' });
  const askedMs = systemClock.wallMs();
  const { headers } = await cluster.transport.request({ method: 'GET', path: '/version' });
  const serverMs = Date.parse(String(headers['date']));
  if (Number.isNaN(serverMs))
    return [{ state: 'unknown', says: 'the API server did not report its time' }];
  // The server told its time at some moment between the question and the answer.
  const ownMs = Math.max(0, askedMs - serverMs) + Math.min(0, systemClock.wallMs() - serverMs);
  const skewed = leases.items.flatMap((lease): readonly Finding[] => {
    const ms = (timeAt(lease, 'spec', 'renewTime') ?? serverMs) - serverMs;
    const isWrong = ms > TOLERANCE_MS || (ms < -RENEWAL_MS && ms > -AWAY_MS);
    const says = `the clock of node ${lease.metadata.name} is ${skewText(ms)}, or the node is down`;
    return isWrong ? [{ state: 'problem', says: `${says}; on that node run`, mend: [MEND] }] : [];
  });
  const own: readonly Finding[] =
    Math.abs(ownMs) > TOLERANCE_MS
      ? [
          {
            state: 'problem',
            says: `the clock of this machine is ${skewText(ownMs)}`,
            mend: [MEND],
          },
        ]
      : [];
  const all = [...own, ...skewed];
  if (leases.missing !== '') return [...all, { state: 'unknown', says: leases.missing }];
  return all.length > 0 ? all : [{ state: 'fine', says: 'the clocks are in sync' }];
};
