// SPDX-License-Identifier: Apache-2.0
/**
 * Compares the clocks of the nodes and of this machine with that of the API server. Samples carry the time of their
 * sender, so a wrong clock makes them look stale, or from the future.
 */
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import { timeAt } from '../../kubernetes/objects/raw-json.ts';
import type { Check, Finding } from './check.ts';

/** The API server reports whole seconds, and its response takes time. */
const TOLERANCE_MS = 5_000;
/** A kubelet writes its node's time into a Lease every 10 seconds, and every 40 at the latest when it is busy. */
const RENEWAL_MS = 40_000;
/** A node that has been silent for longer is down, whatever its clock says. */
const DOWN_MS = 600_000;

const skewText = (ms: number): string =>
  `${Math.round(Math.abs(ms) / 1000)}s ${ms > 0 ? 'ahead' : 'behind'}`;

const SYNC_COMMAND = 'sudo timedatectl set-ntp true';

export const clocks: Check = async ({ cluster }) => {
  // The Leases are read first: one that was renewed after the server's time was read would seem to be ahead.
  const leases = await cluster.list({ type: BUILT_IN.leases, namespace: 'kube-node-lease' });
  const sentMs = systemClock.wallMs();
  const { headers } = await cluster.transport.request({ method: 'GET', path: '/version' });
  const serverMs = Date.parse(String(headers['date']));
  if (Number.isNaN(serverMs))
    return [{ state: 'unknown', says: 'the API server did not report its time' }];
  // The server read its clock between the request and the response, so only a skew beyond that interval is certain.
  const localSkewMs = Math.max(0, sentMs - serverMs) + Math.min(0, systemClock.wallMs() - serverMs);
  const findings: Finding[] = [];
  if (Math.abs(localSkewMs) > TOLERANCE_MS) {
    const says = `the clock of this machine is ${skewText(localSkewMs)}`;
    findings.push({ state: 'problem', says, mend: [SYNC_COMMAND] });
  }
  for (const lease of leases.items) {
    const skewMs = (timeAt(lease, 'spec', 'renewTime') ?? serverMs) - serverMs;
    const isAhead = skewMs > TOLERANCE_MS;
    const isBehind = skewMs < -RENEWAL_MS && skewMs > -DOWN_MS;
    if (!isAhead && !isBehind) continue;
    const says = `the clock of node ${lease.metadata.name} is ${skewText(skewMs)}, or the node is down; on that node run`;
    findings.push({ state: 'problem', says, mend: [SYNC_COMMAND] });
  }
  if (leases.missing !== '') findings.push({ state: 'unknown', says: leases.missing });
  return findings.length > 0 ? findings : [{ state: 'fine', says: 'the clocks are in sync' }];
};
