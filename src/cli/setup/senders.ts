// SPDX-License-Identifier: Apache-2.0
/** Asks about each of the cluster's Collectors. The user says whose it is, and its configuration how far it is believed. */
import type { Cluster } from '../cluster.ts';
import { type Collector, type Inspection, inspect } from '../discovery/collectors.ts';
import { type Interview, MAX_CANDIDATES } from '../discovery/interview.ts';

const GUIDE = 'docs/howto/secure-ingestion.md#admit-your-own-collector';

/** No text of a configuration is shown, since any tenant can write one. */
const FLAWS: Readonly<Record<NonNullable<Inspection['flaw']>, string>> = {
  Unreadable: 'its configuration cannot be read or understood',
  KeepsClaims: 'it believes what its senders say about their pods',
  NotFromConnection: "it does not find a sender's pod by the connection, before any batching",
  FromPodMetadata: "a pod's own labels or annotations can change its identity",
  MayRewrite: 'one of its processors or connectors may change an identity',
  FromProcess: 'a process can change its identity with OTEL_RESOURCE_ATTRIBUTES',
  SharedAccount: 'other workloads use its ServiceAccount',
};

export const REMEDY = {
  advice:
    'To make a relay sound, begin each pipeline that receives from pods with these two processors, and run `setup` again. Any other k8s_attributes needs the same pod_association, and otel_annotations off. Give other receivers, such as kubelet_stats, a pipeline of their own. If it receives from other Collectors, change those instead.',
  lines: [
    'resource/identity:',
    String.raw`  attributes: [{ action: delete, pattern: '^(homeostat\.|k8s\.([^c]|c[^o]))' }]`,
    'k8s_attributes/identity:',
    '  pod_association: [{ sources: [{ from: connection }] }]',
  ],
} as const;

export interface Senders {
  readonly trustedSenders: readonly string[];
  readonly relays: readonly string[];
  /** {@link REMEDY} helps one of the relays. */
  readonly hasRemedy: boolean;
}

const isConfirmed = (sender: string, { flaw }: Inspection, interview: Interview) => {
  const question = flaw
    ? `It is a relay, because ${FLAWS[flaw]}. May it open Incidents in all namespaces? Fixes that rest on its data will ask.`
    : 'No sender can choose its identity through it. May it speak for all namespaces, and so start automatic fixes?';
  return interview.grants(
    undefined,
    `Found a Collector with the ServiceAccount ${sender}. ${question} Say yes only if nobody but administrators can deploy in its namespace.`,
    `The Collector ${sender} is heard only about its own namespace, since any tenant could have created it. If only administrators can deploy there, add --trust-collector ${sender}.`,
  );
};

const noteOn = (sender: string, { flaw }: Inspection): string =>
  flaw
    ? `The Collector ${sender} is a relay, because ${FLAWS[flaw]}. Its telemetry is unattributed: it opens Incidents and requests, but starts no automatic fix.`
    : `The Collector ${sender} may speak for all namespaces. Its configuration is not checked again, so run \`setup\` after you change it.`;

/** All that a flag names or a trusted namespace has, and a few others. */
const candidatesOf = (
  all: readonly Collector[],
  named: readonly string[],
  { trusted, notes }: Interview,
) => {
  const isOwn = ({ sender, namespace }: Collector) =>
    named.includes(sender) || trusted.has(namespace);
  const others = all.filter((each) => !isOwn(each));
  if (others.length > MAX_CANDIDATES)
    notes.push(
      `${others.length - MAX_CANDIDATES} more Collectors were not checked. To admit one, add --trust-collector NAMESPACE/SERVICEACCOUNT.`,
    );
  return [...all.filter(isOwn), ...others.slice(0, MAX_CANDIDATES)];
};

/** @param named by `--trust-collector` @param isPolled Prometheus is read @throws ApiError */
export const chooseSenders = async (
  cluster: Cluster,
  all: readonly Collector[],
  { named, isPolled }: { readonly named: readonly string[]; readonly isPolled: boolean },
  interview: Interview,
): Promise<Senders> => {
  const admitted = new Map<string, Inspection['flaw']>();
  for (const collector of candidatesOf(all, named, interview)) {
    const [{ sender, namespace }, found] = [collector, await inspect(cluster, collector)];
    if (found === undefined) continue;
    if (found.isScraped && isPolled)
      await interview.trusts(namespace, `what Prometheus scrapes from the Collector ${sender}`);
    // Otherwise its senders could pose as a proxy of its namespace, which may report on all.
    const mustBeRelay = found.flaw !== undefined && interview.trusted.has(namespace);
    if (found.usesHostNetwork)
      interview.notes.push(
        `The Collector ${sender} uses the host's network, so its address does not identify it. Its telemetry is unattributed, and starts no automatic fix. Turn off hostNetwork and run \`setup\` again, or give it a credential: see ${GUIDE}.`,
      );
    else if (
      mustBeRelay ||
      named.includes(sender) ||
      (await isConfirmed(sender, found, interview))
    ) {
      admitted.set(sender, found.flaw);
      interview.notes.push(noteOn(sender, found));
    }
  }
  for (const sender of named.filter((name) => !all.some((each) => each.sender === name))) {
    admitted.set(sender, 'Unreadable');
    interview.notes.push(
      `No Collector with the ServiceAccount ${sender} was found, so it counts as a relay, whose telemetry starts no automatic fix. See ${GUIDE}.`,
    );
  }
  const senders = [...admitted.keys()];
  return {
    trustedSenders: senders.filter((sender) => !admitted.get(sender)),
    relays: senders.filter((sender) => admitted.get(sender)),
    hasRemedy: admitted
      .values()
      .some(
        (flaw) =>
          flaw === 'KeepsClaims' || flaw === 'NotFromConnection' || flaw === 'FromPodMetadata',
      ),
  };
};
