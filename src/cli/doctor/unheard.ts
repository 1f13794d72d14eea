// SPDX-License-Identifier: Apache-2.0
/** Names the sources of telemetry that are not heard, and warns of senders that cannot be identified. */
import {
  admittingValue,
  namespaceOfSource,
  type SendersStatus,
  UNKNOWN_ACCOUNT,
} from '../../base/domain/telemetry/unheard.ts';
import { counted } from '../../base/domain/text/format.ts';
import { askEachShard } from '../operator-pages.ts';
import type { Check } from './check.ts';

const UNATTRIBUTED =
  "telemetry arrives from senders that cannot be identified, as behind a mesh or NAT, or on the host's network, or through a Collector that names no pod or node. Fixes that rest on it ask for approval. Exclude the ports 4317 and 4318 from the mesh, give the senders a credential (otlp.auth), or add an address that only your Collector uses to the chart value otlp.trustedSenders";

/** Each source has a value of its own and no ready command, so that a forger is not admitted along with a Collector. */
const textOf = (source: SendersStatus['unheard'][number]): string => {
  const { name, dropped, entries } = source;
  const value = admittingValue(source);
  const setting = `set the chart value '${value}={${[...entries, name]}}'`;
  const count = dropped > 0 ? ` (${counted(dropped, 'resource')})` : '';
  if (name.endsWith(`/${UNKNOWN_ACCOUNT}`))
    return `a pod in namespace ${namespaceOfSource(source)} sends telemetry about other namespaces to the shards' Collector, which counts it as that pod's own${count}. Only if it is yours, and takes each pod's identity from its connection, give it the label homeostat.dev/trusted-sender=true, and ${setting}`;
  return value === 'otlp.trustedSenders'
    ? `the ServiceAccount ${name} sends telemetry about other namespaces or nodes, which is dropped${count}. Only if it is yours, and takes each pod's identity from its connection, ${setting}. If it is yours and believes its senders, add it to otlp.relays instead`
    : `an exporter or proxy in namespace ${name} reports on other namespaces, which is dropped${count}. Only if it is yours, and only administrators can deploy there, ${setting}`;
};

/** Says nothing without a response: other checks report an operator that is down. */
export const unheard: Check = async ({ cluster, operator }) => {
  const replies = await askEachShard(cluster, operator, { path: '/telemetry/sources', leader: '' });
  const pages = replies.map(({ page }): Partial<SendersStatus> => Object(page));
  const sources = pages.flatMap((page) => page.unheard ?? []);
  const texts = [...new Map(sources.map((each) => [each.name, textOf(each)])).values()];
  if (pages.some(({ hasUnattributed }) => hasUnattributed)) texts.push(UNATTRIBUTED);
  return texts.map((says) => ({ state: 'warning', says }));
};
