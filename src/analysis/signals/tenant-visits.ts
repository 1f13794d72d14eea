// SPDX-License-Identifier: Apache-2.0
/**
 * Cuts a trace that crosses namespaces into visits, for one namespace at a time. Whoever knows the ids of a trace can
 * add spans to it. So a namespace sees only its own spans, and those that may be the answers to its calls.
 */

import { type Visit, visitsOf } from '../../theory/flow/path.ts';
import type { TraceSpan } from './held-spans.ts';
import { type KnownService, mayImplicate } from './services.ts';

type PeerOf = (span: TraceSpan) => KnownService | null;

/** Whether a span of another namespace is believed to be the child of `parent`, by what `parent` says of its call. */
const mayAnswer = (answer: TraceSpan, parent: TraceSpan, peerOf: PeerOf): boolean => {
  const home = parent.place.tenant.name;
  if (mayImplicate(answer.place, home)) return true;
  if (parent.role === 'sends') return true;
  // Some proxies have only server spans.
  if (parent.role !== 'calls') return parent.place.tracesCalls !== true;
  const peer = peerOf(parent);
  // Any other peer may be a gateway.
  if (peer?.standsFor?.namespace === answer.place.tenant.name) return true;
  return peer?.workload?.namespace !== home && !peer?.isDatabase;
};

/** The spans of one tenant, then the answers to them, which get ids that no span refers to. */
const viewOf = (own: readonly TraceSpan[], others: readonly TraceSpan[], peerOf: PeerOf) => {
  const byId = new Map(own.map((span) => [span.id, span]));
  const foreign = Map.groupBy(others, ({ id }) => id);
  const hasOwnParent = ({ parentId, place }: TraceSpan): boolean =>
    foreign.get(parentId)?.some((each) => each.place.tenant.name === place.tenant.name) === true;
  const answers = others.flatMap((span, index) => {
    // A server span may share the id of its client span, as those of Zipkin do.
    const twin = span.role === 'takes' ? byId.get(span.id) : undefined;
    const parent = twin?.role === 'calls' ? twin : byId.get(span.parentId);
    if (!parent || hasOwnParent(span) || !mayAnswer(span, parent, peerOf)) return [];
    return { ...span, id: -1 - index, parentId: parent.id };
  });
  const isEntry = ({ role, parentId }: TraceSpan): boolean =>
    role !== 'takes' && !byId.has(parentId) && foreign.has(parentId);
  return [...own.map((span) => (isEntry(span) ? { ...span, parentId: 0 } : span)), ...answers];
};

export const tenantVisitsOf = (
  spans: readonly TraceSpan[],
  peerOf: PeerOf,
): readonly Visit<TraceSpan>[] => {
  const tenantOf = ({ place }: TraceSpan): string => place.tenant.name;
  const [first] = spans;
  if (!first || spans.every((each) => tenantOf(each) === tenantOf(first))) return visitsOf(spans);
  return [...Map.groupBy(spans, tenantOf)].flatMap(([tenant, own]) => {
    const others = spans.filter((each) => tenantOf(each) !== tenant);
    return visitsOf(viewOf(own, others, peerOf)).filter(({ entry }) => tenantOf(entry) === tenant);
  });
};
