// SPDX-License-Identifier: Apache-2.0
import { changeClause, type WorkloadChange } from '../../../../base/domain/change.ts';
import { RESPONSES_STOPPED } from '../../../../base/domain/outage.ts';
import { redact } from '../../../../base/domain/redact.ts';
import type { StoppedRoute } from '../../../../base/domain/stopped-route.ts';
import type { Finding } from '../availability/finding.ts';
import type { Blame } from './blame.ts';

const MAX_ADDRESS = 100;

/** The diagnosis replaces it with the owner's command while the change log has the change. */
export const UNDO = {
  fix: 'undo that change, unless it is meant to deny these requests',
  command: 'describe ingress',
} as const;

const signText = ({ sign, status }: StoppedRoute): string =>
  ({
    backend: `requests now get status ${status === 400 ? '4xx' : status}`,
    proxy: `the proxy now responds with status ${status}`,
    totals: 'the proxy now rejects requests instead of passing them on',
    none: 'the proxy no longer passes any request on',
  })[sign];

const clauseOf = ({ object, operation }: WorkloadChange): string =>
  changeClause({ ...object, operation, fields: [] });

/** The finding for a proxy names no route: those belong to other namespaces. */
export const findingOf = ({ stop, workload, change }: Blame): Finding => {
  const isOfProxy = workload.uid !== stop.workload.uid;
  const route = stop.address
    ? `for ${redact(stop.address).slice(0, MAX_ADDRESS)}`
    : `from Service ${stop.service}`;
  const after = change ? clauseOf(change) : 'its ingress controller or gateway was changed';
  return {
    reason: RESPONSES_STOPPED,
    message: `good responses ${isOfProxy ? 'on most of its routes' : route} stopped after ${after}; ${signText(stop)}`,
    ...UNDO,
    ...(!change && {
      fix: 'ask the owner of the ingress controller or gateway about that change, and check the route',
    }),
    sinceMs: Math.max(stop.sinceMs, Math.min(change?.atMs ?? 0, stop.latestMs)),
    ...(!isOfProxy && { service: stop.service }),
    ...(change && { object: { kind: change.object.kind, name: change.object.name } }),
    followsChange: true,
  };
};
